# `explore` found `assignments-lost-in-a-short-cut` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1"}
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
timeline:
  - {at: 170ms, partition: w2, for: "4.7s"}
seed: 517
networks:
  net: {}
checks: invariants
