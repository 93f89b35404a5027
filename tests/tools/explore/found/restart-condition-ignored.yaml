# `explore` found `restart-condition-ignored` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra3: {image: "extra3:1", deploy: {restart_policy: {condition: none}}}
timeline:
  - {at: 10s, kill: extra3}
seed: 116
checks: invariants
