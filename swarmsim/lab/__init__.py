"""Programming labs: runs a student's own Raft or reconciler under faults, checks it and grades it (docs/labs.md).

Read `check.py` first.

raft.py, reconciler.py  the interfaces that students import; `handouts/` has the skeletons and the handouts
submission.py           loads a student's file, and reports its exceptions with the line in that file
sources.py              finds and reads the solution among her files; `archives.py` opens zip and tar files
calls.py                one call of her code, and the lines at which it had each effect
rules.py                the severity of a rule; `rubric.py` turns the broken ones into points
check.py                runs a stage with many seeds, and shrinks a failure
grades.py               formats grades; `grading/` finds a class's submissions, and runs each one alone
raft_run.py             runs the student's servers; `raft_cluster.py` holds the state of the run
raft_scenarios.py       generates a timeline of faults and requests, which `raft_timeline.py` carries out
raft_schedules.py       the directed timelines, such as Figure 8
raft_server.py          calls the handlers of one server; `raft_state.py` reads its attributes
raft_checker.py         checks every call against `raft_rules.py`, with `raft_elections.py`, `raft_timing.py`,
                        `raft_messages.py`, `raft_replication.py` and `raft_snapshots.py`
raft_progress.py        checks that the servers recover after the last fault
raft_clients.py         the key-value clients, and the linearizability check
raft_animation.py       records a run for the Raft view; `raft_story.py` explains a wrong answer
call_log.py             records each call's prints and changes; `variables.py` formats the values
reconciler_run.py       runs the student's reconciler in a swarm; `reconciler_rules.py` checks every call
page/                   the labs' page in the static site and in `swarmsim learn`
playground/             the live page on a student's own code
"""
