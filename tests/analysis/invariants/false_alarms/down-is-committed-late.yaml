cluster: {managers: 2, workers: 0}
timeline:
  - {at: 60s, partition: m2, for: 70s}
seed: 6303
checks: invariants
