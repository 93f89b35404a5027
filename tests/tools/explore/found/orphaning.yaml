# `explore` found `orphaning` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  agent: {image: "agent:1", deploy: {mode: global}}
without: [orphaning]
timeline:
  - {at: 10s, crash: w2, for: 2d7h33m20s}
seed: 103
checks: invariants
