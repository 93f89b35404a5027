"""A second judge, which tests swarmsim's verdicts and measures. Read `compare.py` first.

It is written from the documented rules, and not from the code. Those are in docs/scenarios.md#expectations, and in the
docstrings of `expectations`, `levels`, `related` and `restored` in `analysis.checks`, and of `downtime`, `starts`,
`crash_loops` and `leaderless` in `analysis.history`.

It never reads the trace. It samples the containers, the leader and the store of a running simulation after every
microsecond in which something happens, so no case is too close to call. Only the times and targets of entries and of
`steady` come from the runner. Each generated scenario gets 23 expectations, many with a deadline on a change or one
microsecond beside it. The two judges must give the same verdicts, and the same times down, degraded and to recovery.

`lost`, `convergence` and `violates` are not compared. No generated scenario changes a role, runs out of memory, or has
a disk fault, a blocked port or packet loss.

`make test` runs a few seeds. `python -m tests.naive.compare 1..2000` takes about five minutes, and prints each
disagreement with the command that repeats it.
"""
