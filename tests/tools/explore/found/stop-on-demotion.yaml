# `explore` found `stop-on-demotion` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  agent: {image: "agent:1", deploy: {mode: global}}
  probe: {image: "probe:1"}
without: [stop-on-demotion]
timeline:
  - {at: 10s, partition: m1, for: 100s}
  - {at: 10m, create: probe}
seed: 7
checks: invariants
