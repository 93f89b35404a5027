# `explore` found `higher-term` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
without: [higher-term]
timeline:
  - {at: 10s, partition: m1, for: 100s}
seed: 7
checks: invariants
