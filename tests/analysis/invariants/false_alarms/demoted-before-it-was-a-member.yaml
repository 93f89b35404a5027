cluster: {managers: 2, workers: 1}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 16s, promote: w1}
  - {at: 17s, partition: w1, for: 100s}
  - {at: 50s, demote: w1}
  - {at: 600s, create: probe}
seed: 52715
checks: invariants
