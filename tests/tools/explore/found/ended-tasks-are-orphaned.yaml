# `explore` found `ended-tasks-are-orphaned` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  extra2: {image: "extra2:1", deploy: {replicas: 3}}
timeline:
  - {at: 6s, kill: extra2}
  - {at: 100s, crash: w1, for: 87000000ms}
seed: 19
checks: invariants
