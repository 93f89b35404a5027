# `explore` found `update-delay-ignored` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra2: {image: "extra2:1", deploy: {replicas: 2, update_config: {delay: 3s, failure_action: continue}}}
timeline:
  - {at: 10s, update: extra2, deploy: {restart_policy: {max_attempts: 2}}}
seed: 33
checks: invariants
