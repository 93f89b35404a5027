# `explore` found `address-never-freed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  probe: {image: "probe:1"}
timeline:
  - {at: 40s, crash: m3, for: 5s}
  - {at: 200s, create: probe}
seed: 1
networks:
  net: {}
checks: invariants
