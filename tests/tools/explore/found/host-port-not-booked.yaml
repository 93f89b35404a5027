# `explore` found `host-port-not-booked` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra5: {image: "extra5:1", deploy: {replicas: 6}, ports: [{target: 80, published: 18080, mode: host}]}
seed: 13
checks: invariants
