# `explore` found `tasks-wait-for-a-dead-node` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  web: {image: "web:1"}
timeline:
  - {at: 40s, stop_engine: m1, for: 200s}
  - {at: 100s, partition: m1, for: 3s}
seed: 23
checks: invariants
