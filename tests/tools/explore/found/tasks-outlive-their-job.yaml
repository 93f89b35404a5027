# `explore` found `tasks-outlive-their-job` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra2: {image: "extra2:1", deploy: {mode: replicated-job}}
timeline:
  - {at: 19s, remove: extra2}
  - {at: 24s, remove_network: extra6-net2}
seed: 1
checks: invariants
