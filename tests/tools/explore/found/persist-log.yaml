# `explore` found `persist-log` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, fsync: 20ms..200ms, spare: [m4, m5]}}
without: [persist-log]
timeline:
  - {at: 20s, stop_engine: leader, for: 4s}
seed: 2
checks: invariants
