# `explore` found `unassigned-tasks-are-not-reaped` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  extra1: {image: "extra1:1", deploy: {resources: {reservations: {cpus: "3"}}, replicas: 5}}
timeline:
  - {at: 10s, remove: extra1}
  - {at: 20s, activate: w1}
seed: 25
checks: invariants
