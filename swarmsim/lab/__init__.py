"""Programming labs: runs a student's own Raft or reconciler under faults, checks it and grades it (docs/labs.md).

Read `check.py` first.

raft.py, reconciler.py  the interfaces that students import; `handouts/` has the skeletons and the handouts
submission.py           loads a student's file, and reports its exceptions with the line in that file
check.py                runs a stage with many seeds, and shrinks a failure
grades.py               finds the submissions in a folder, and formats their grades
raft_run.py             runs the student's servers; `raft_cluster.py` holds the state of the run
raft_scenarios.py       generates a timeline of faults and requests, which `raft_timeline.py` carries out
raft_server.py          calls the handlers of one server; `raft_rules.py` checks every call
raft_progress.py        checks that the servers recover after the last fault
raft_clients.py         the key-value clients, and the linearizability check
raft_animation.py       records a failed run for the Raft view
reconciler_run.py       runs the student's reconciler in a swarm; `reconciler_rules.py` checks every call
"""
