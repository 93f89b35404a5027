# `explore` found `always-stop-first` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {update_config: {order: start-first}, rollback_config: {parallelism: 2}}}
timeline:
  - {at: 10s, update: extra1, deploy: {restart_policy: {max_attempts: 2}}}
seed: 1
checks: invariants
