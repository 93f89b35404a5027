# `explore` found `replaced-task-stays-pending` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra5: {image: "extra5:1", deploy: {resources: {reservations: {cpus: "1000"}}}}
timeline:
  - {at: 20s, update: extra5, image: "extra:15"}
  - {at: 50s, crash: leader, for: 7s}
seed: 25
checks: invariants
