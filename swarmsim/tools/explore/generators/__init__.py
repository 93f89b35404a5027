"""Generates the random scenarios of `swarmsim explore`. Read `generate.py` first.

`setup.py` picks the cluster and services, `entries.py` generates single timeline entries, and `clients.py` adds
clients. `repairs.py` prolongs a finished run, and `scripts.py` generates faults for a user's command. Every other
module generates one kind of timeline: `phases.py` is the base for Raft-only clusters, and `sequence.py` for swarms.
Changing the order or number of random choices changes the scenario of every seed.
"""
