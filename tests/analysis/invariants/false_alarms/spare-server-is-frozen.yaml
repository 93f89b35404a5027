# A spare server that was never added has no history.
cluster: {managers: 5, only: raft, raft: {fsync: 20ms..200ms, spare: [m4, m5]}}
timeline:
  - {at: 40s, freeze: [m5, m3], for: 1s}
seed: 811490
checks: invariants
