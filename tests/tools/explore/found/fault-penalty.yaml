# `explore` found `fault-penalty` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  web: {image: "web:1"}
without: [fault-penalty]
timeline:
  - {at: 60s, update: web, image: "bad:3", x-sim: {fail: pull}}
seed: 15
checks: invariants
