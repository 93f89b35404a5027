cluster: {managers: 2, workers: 0}
timeline:
  - {at: 20s, crash: m2, for: 100s}
  - {at: 37s, leave: m1, force: true}
seed: 2279
checks: invariants
