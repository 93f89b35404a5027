"""A second judge, which tests swarmsim's verdicts and measures. Read `compare.py` first.

It is written from the documented rules, and not from the code. Those are in docs/scenarios.md#expectations, and in the
docstrings of `expectations`, `levels`, `related` and `restored` in `analysis.checks`, of `downtime`, `replicas`,
`routes`, `starts`, `crash_loops` and `leaderless` in `analysis.history`, and of `partitions` and `routes` in `trace`.

It never reads the trace. It samples the containers, the leader, the store and each node's gossip state in a running
simulation after every microsecond in which something happens, so no case is too close to call. Only the times and
targets of entries and of `steady` come from the runner. Each generated scenario gets 31 expectations, many with a
deadline on a change or one microsecond beside it. The two judges must give the same verdicts and caveats, and the same
times down, degraded, unreachable, partly unreachable and to recovery.

`lost`, `convergence` and `violates` are not compared, and neither are the times unreachable if a route may return after
the end of the run. A verdict with `after` is counted but not compared if it depends on which of two entries caused an
outage, because only the trace records that. No generated scenario sends requests, changes a role, runs out of memory,
or has a disk fault or an encrypted network.

`make test` runs a few seeds. `python -m tests.naive.compare 1..2000` takes about a quarter of an hour, and prints each
disagreement with the command that repeats it.
"""
