# `explore` found `one-task-per-slot` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra5: {image: "extra5:1"}
without: [one-task-per-slot]
timeline:
  - {at: 20s, scale: extra5, replicas: 7}
seed: 1
checks: invariants
