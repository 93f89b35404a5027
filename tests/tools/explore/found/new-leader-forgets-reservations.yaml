# `explore` found `new-leader-forgets-reservations` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  agent: {image: "agent:1", deploy: {mode: global}}
  probe: {image: "probe:1"}
timeline:
  - {at: 50s, crash: m1, for: 30s}
  - {at: 300s, create: probe}
seed: 4
checks: invariants
