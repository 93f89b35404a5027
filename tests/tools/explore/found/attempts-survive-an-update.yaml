# `explore` found `attempts-survive-an-update` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {replicas: 2, update_config: {failure_action: rollback}}}
timeline:
  - {at: 113891ms, update: extra1, image: "extra:7", x-sim: {fail: pull}, deploy: {restart_policy: {max_attempts: 2}}}
  - {at: 115946ms, update: extra1, networks: [extra-net]}
seed: 11
networks:
  extra-net: {}
checks: invariants
