# `explore` found `draw-among-hosts-to-come` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
timeline:
  - {at: 40s, partition: "one of workers", for: 5s}
  - {at: 70s, join: n1}
seed: 36
checks: invariants
