cluster: {managers: 3, workers: 0}
timeline:
  - {at: 10s, partition: m1, for: 70s}
  - {at: 28s, slow: m1, by: 30531ms, for: 61s}
seed: 26343
checks: invariants
