"""Programming labs: a student's own Raft or reconciler is run under faults, judged and graded (docs/labs.md).

raft.py, reconciler.py  what a student imports; `handouts/` has the skeletons and the handouts
submission.py           loads her file, and reports its exceptions with her line
check.py                runs a stage with many seeds, and shrinks a failure
grades.py               a folder of submissions, and their grades
raft_run.py             the faults, and one run of her servers; `raft_rules.py` judges them after every handler
raft_clients.py         the key-value clients, and linearizability
raft_animation.py       a failed run, as data for the Raft view
reconciler_run.py       her reconciler in place of a swarm's orchestrator; `reconciler_rules.py` judges each call
"""
