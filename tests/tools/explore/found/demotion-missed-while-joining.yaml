# `explore` found `demotion-missed-while-joining` with this scenario.
# Saved by swarmsim 0.10.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  web: {image: "web:1"}
  agent: {image: "agent:1", deploy: {mode: global}}
timeline:
  - {at: 12s, crash: m1, for: 31s}
  - {at: 37s, demote: m1}
  - {at: 43s, when: {event: TaskPlaced, count: 2}, partition: m1, for: 53s}
seed: 132
checks: invariants
