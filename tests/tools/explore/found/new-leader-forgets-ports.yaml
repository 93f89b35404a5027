# `explore` found `new-leader-forgets-ports` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  extra2: {image: "extra2:1", ports: ["80"]}
timeline:
  - {at: 30s, crash: leader, for: 3s}
  - {at: 50s, label: w1, labels: {extra5: a}}
seed: 19
checks: invariants
