# `explore` found `commit-matched-only` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, raft: {transport: datagrams, pre_vote: true, empty_probes: true, check_quorum: false}}
without: [commit-matched-only]
timeline:
  - {at: 1462ms, change_members: m1, drop: [m3, m2]}
  - {at: 1463ms, crash: m1, how: process, for: 1522ms}
  - {at: "1.6s", campaign: m2}
seed: 22
checks: invariants
