# `explore` found `failures-of-an-update-ignored` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
timeline:
  - {at: 60s, update: web, image: "bad:3", x-sim: {fail: pull}}
seed: 15
checks: invariants
