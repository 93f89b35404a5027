# `explore` found `waiting-tasks-are-not-spread` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  extra1: {image: "extra1:1", deploy: {replicas: 6, placement: {max_replicas_per_node: 1}}}
  extra5: {image: "extra5:1"}
  extra6: {image: "extra6:1", deploy: {replicas: 2}}
timeline:
  - {at: 500ms, drain: m2}
  - {at: 800ms, update: extra1, image: "extra:45"}
seed: 8
duration: 4m
checks: invariants
