# `explore` found `scale-down-ignores-task-state` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra6: {image: "extra6:1", deploy: {replicas: 7, restart_policy: {delay: 40s}}}
timeline:
  - {at: 30s, kill: extra6.1}
  - {at: 40s, scale: extra6, replicas: 3}
seed: 25
checks: invariants
