cluster: {managers: 3, workers: 0, network: {latency: 100ms}}
timeline:
  - {at: 15394ms, demote: m1}
  - {at: 15663ms, partition: m1, for: 100s}
  - {at: 20s, crash: m3, for: 40s}
seed: 15647
checks: invariants
