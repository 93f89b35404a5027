# `explore` found `evicted-task-is-not-replaced` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1}
services:
  extra5: {image: "extra5:1"}
timeline:
  - {at: 10s, update: extra5, image: "extra:8", deploy: {placement: {constraints: ["node.labels.extra5 != a"]}}}
  - {at: 50s, label: w1, labels: {extra5: a}}
seed: 19
checks: invariants
