cluster: {managers: 5, workers: 0}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 30s, crash: m1, for: 70s}
  - {at: 50s, clock: m5, ahead: 2h, for: 60s}
  - {at: 70s, rotate_ca: default}
  - {at: 400s, create: probe}
seed: 13623
checks: invariants
