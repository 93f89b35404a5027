# `explore` found `lease` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {batch: false, empty_probes: true, spare: [m4, m5]}}
without: [lease]
timeline:
  - {at: 10s, campaign: [m1, m2]}
seed: 90
checks: invariants
