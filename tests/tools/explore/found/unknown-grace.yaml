# `explore` found `unknown-grace` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
without: [unknown-grace]
timeline:
  - {at: 40s, stop_engine: m1, for: 200s}
seed: 23
checks: invariants
