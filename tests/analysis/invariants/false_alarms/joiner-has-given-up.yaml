cluster: {managers: 1, workers: 0}
services:
  probe: {image: "probe:1", deploy: {mode: global}}
timeline:
  - {at: 40s, join: n1}
  - {at: 40s, disk: m1, is: stalled, for: 70s}
  - {at: 300s, create: probe}
seed: 22717
checks: invariants
