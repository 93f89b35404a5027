# `explore` found `paused-node-gets-tasks` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 0}
services:
  extra3: {image: "extra3:1"}
timeline:
  - {at: 200ms, pause: m2}
  - {at: 500ms, scale: extra3, replicas: 5}
seed: 13
checks: invariants
