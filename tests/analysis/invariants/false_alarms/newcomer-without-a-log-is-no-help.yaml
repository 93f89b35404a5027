cluster: {managers: 2, workers: 2}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 71ms, promote: w2}
  - {at: 1s, crash: w2, for: 4s}
  - {at: 2s, demote: m1}
  - {at: 600s, create: probe}
seed: 94245
checks: invariants
