# `explore` found `rollback-keeps-the-version` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {update_config: {failure_action: rollback}}}
timeline:
  - {at: 7s, update: extra1, image: "extra:50", x-sim: {fail: pull}}
seed: 13
checks: invariants
