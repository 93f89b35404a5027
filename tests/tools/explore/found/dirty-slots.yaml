# `explore` found `dirty-slots` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  agent: {image: "agent:1", networks: [net]}
without: [dirty-slots]
seed: 1
networks:
  net: {}
checks: invariants
