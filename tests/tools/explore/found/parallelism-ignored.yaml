# `explore` found `parallelism-ignored` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {replicas: 6}}
timeline:
  - {at: 800ms, update: extra1, image: "extra:45"}
seed: 8
duration: 4m
checks: invariants
