# `explore` found `complete-tasks-are-not-reaped` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra4: {image: "extra4:1", x-sim: {run: 1s..4s}}
timeline:
  - {at: 20s, remove: extra4}
  - {at: 30s, remove_network: extra2-net2}
seed: 8
duration: 4m
checks: invariants
