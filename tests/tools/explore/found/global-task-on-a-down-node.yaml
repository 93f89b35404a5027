# `explore` found `global-task-on-a-down-node` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  probe: {image: "probe:1", deploy: {mode: global}}
timeline:
  - {at: 20s, leave: w1}
  - {at: 300s, create: probe}
seed: 125
checks: invariants
