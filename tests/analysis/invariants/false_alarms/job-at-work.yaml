cluster: {managers: 2, workers: 0}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", deploy: {mode: global-job}}
timeline:
  - {at: 9s, partition: m1, for: 20s}
  - {at: 100s, create: probe}
seed: 128
checks: invariants
