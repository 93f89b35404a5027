# `explore` found `one-replica-too-many` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra5: {image: "extra5:1", deploy: {replicas: 6, placement: {max_replicas_per_node: 1}}}
seed: 1
checks: invariants
