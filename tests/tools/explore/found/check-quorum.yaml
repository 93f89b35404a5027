# `explore` found `check-quorum` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
without: [check-quorum]
timeline:
  - {at: 2s, crash: [m2, m3], for: 30s}
seed: 11
checks: invariants
