cluster: {managers: 3, workers: 4}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 20s, demote: m3}
  - {at: 21s, promote: w4}
  - {at: 21s, demote: m1}
  - {at: 22s, demote: m2}
  - {at: 22s, promote: w3}
  - {at: 600s, create: probe}
seed: 44741
checks: invariants
