# `explore` found `job-starts-all-at-once` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra2: {image: "extra2:1", deploy: {mode: replicated-job, replicas: 3}}
timeline:
  - {at: 10s, create: extra2, max_concurrent: 2}
seed: 1
checks: invariants
