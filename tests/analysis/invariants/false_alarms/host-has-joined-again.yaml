cluster: {managers: 3, workers: 1}
timeline:
  - {at: 30s, crash: m1, for: 100s}
  - {at: 28000ms, leave: w1}
  - {at: 47s, join: w1}
  - {at: 50s, partition: w1, for: 9s}
seed: 691
checks: invariants
