cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1"}
  extra2: {image: "extra2:1", deploy: {mode: replicated-job}}
timeline:
  - {at: 100s, create: probe}
seed: 264
checks: invariants
