# `explore` found `new-leader-counts-dead-tasks` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  probe: {image: "probe:1"}
  extra2: {image: "extra2:1"}
timeline:
  - {at: 7s, update: extra2, image: "extra:86"}
  - {at: 20s, partition: m3, for: 40s}
  - {at: 300s, create: probe}
seed: 17
checks: invariants
