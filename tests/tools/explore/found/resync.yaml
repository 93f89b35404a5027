# `explore` found `resync` with this scenario.
# Saved by swarmsim 0.14.0.dev0: scenario.
cluster: {managers: 1, workers: 1}
services:
  extra5: {image: "extra5:1", deploy: {replicas: 5}}
without: [resync]
timeline:
  - {at: 10s, update: extra5, image: "extra:8"}
  - {at: 30s, crash: m1, for: 3s}
seed: 119
checks: invariants
