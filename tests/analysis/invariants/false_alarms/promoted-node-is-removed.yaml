cluster: {managers: 3, workers: 2}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 33s, promote: w2}
  - {at: 33s, crash: w2, for: 90s}
  - {at: 47s, remove_node: w2, force: true}
  - {at: 400s, create: probe}
seed: 803
checks: invariants
