# `explore` found `endpoints-hidden-for-good` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
timeline:
  - {at: 2s, crash: [m2, m3], for: 30s}
seed: 11
networks:
  net: {}
duration: 440s
checks: invariants
