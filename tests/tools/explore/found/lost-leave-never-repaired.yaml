# `explore` found `lost-leave-never-repaired` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  extra1: {image: "extra1:1"}
timeline:
  - {at: 100s, partition: w2, port: "7946/udp", for: 50s}
  - {at: 100s, drain: w2}
seed: 11
networks:
  net: {}
duration: 440s
checks: invariants
