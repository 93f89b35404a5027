# `explore` found `new-constraints-replace-all-tasks` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra3: {image: "extra3:1"}
timeline:
  - {at: 20s, update: extra3, deploy: {placement: {constraints: ["node.labels.disk != old"]}}}
seed: 145
duration: 4m
checks: invariants
