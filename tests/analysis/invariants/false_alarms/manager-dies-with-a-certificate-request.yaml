cluster: {managers: 3, workers: 1}
timeline:
  - {at: 11s, crash: w1, for: 50s}
  - {at: 36s, promote: w1}
  - {at: 60s, when: {event: NodeChanged, count: 2}, crash: leader, for: 60s}
seed: 26932
checks: invariants
