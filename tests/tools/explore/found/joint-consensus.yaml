# `explore` found `joint-consensus` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 4, only: raft, raft: {transport: datagrams, check_quorum: true, batch: false, spare: [m4]}}
without: [joint-consensus]
timeline:
  - {at: 2s, campaign: m3}
  - {at: 8s, campaign: m2}
  - {at: 10s, change_members: m2, drop: [m2, m1]}
seed: 30
checks: invariants
