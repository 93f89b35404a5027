# `explore` found `update-never-ends-after-an-election` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 2}
services:
  extra2: {image: "extra2:1", deploy: {replicas: 4, update_config: {delay: 3s}}}
timeline:
  - {at: 18s, update: extra2, image: "extra:11"}
  - {at: 24s, partition: m3, for: 43s}
  - {at: 29512ms, crash: leader, for: 10993ms}
seed: 45
duration: 6m
checks: invariants
