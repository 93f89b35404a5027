# `explore` found `pause-instead-of-rollback` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {update_config: {failure_action: rollback}}}
timeline:
  - {at: 100s, update: extra1, image: "extra:7", x-sim: {fail: pull}}
seed: 11
checks: invariants
