# `explore` found `spare-server-cut-off` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, fsync: 20ms..200ms, spare: [m4, m5]}}
timeline:
  - {at: 30s, reorder: m4, for: 2s, share: "44%", by: 175ms}
seed: 2
checks: invariants
