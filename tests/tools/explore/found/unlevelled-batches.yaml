# `explore` found `unlevelled-batches` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  agent: {image: "agent:1", deploy: {mode: global}}
without: [unlevelled-batches]
timeline:
  - {at: 35s, scale: web, replicas: 2}
  - {at: 37s, scale: web, replicas: 6}
  - {at: 38s, scale: web, replicas: 3}
seed: 1141
checks: compare
