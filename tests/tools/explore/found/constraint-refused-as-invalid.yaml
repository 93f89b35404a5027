# `explore` found `constraint-refused-as-invalid` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra5: {image: "extra5:1"}
timeline:
  - {at: 10s, update: extra5, deploy: {placement: {constraints: ["node role == worker"]}}}
seed: 8
duration: 4m
checks: invariants
