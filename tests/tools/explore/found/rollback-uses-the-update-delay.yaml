# `explore` found `rollback-uses-the-update-delay` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra4: {image: "extra4:1", deploy: {replicas: 3, update_config: {failure_action: rollback}, rollback_config: {delay: 7s}}}
timeline:
  - {at: 200ms, update: extra4, x-sim: {run: 2s}, deploy: {restart_policy: {max_attempts: 2}}}
seed: 31
checks: invariants
