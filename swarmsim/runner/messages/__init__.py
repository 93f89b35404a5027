"""Makes the rows of a sequence diagram, which `analysis/plots/sequence.py` draws. Read `choice.py` first.

A trace has no messages, so the run is repeated while `log.py` observes its network, as `raft_log.py` or `gossip_log.py`
directs. `labels.py` names the messages, and `rows.py` selects those of one page.
"""
