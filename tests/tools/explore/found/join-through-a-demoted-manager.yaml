# `explore` found `join-through-a-demoted-manager` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
timeline:
  - {at: 30s, demote: m3}
  - {at: 60s, join: n1, via: m3}
seed: 324
checks: invariants
