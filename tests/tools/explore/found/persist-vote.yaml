# `explore` found `persist-vote` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, raft: {transport: datagrams, check_quorum: false, batch: false, empty_probes: true}}
without: [persist-vote]
timeline:
  - {at: 2s, crash: m3, for: 50ms}
  - {at: 4s, change_members: m1, drop: [m1, m2]}
  - {at: 7s, crash: m3, for: 50ms}
seed: 42
checks: invariants
