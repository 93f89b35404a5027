# `explore` found `debounce` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1"}
without: [debounce]
timeline:
  - {at: 500s, create: probe}
seed: 3
checks: invariants
