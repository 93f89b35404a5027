cluster: {managers: 2, workers: 2}
services:
  probe: {image: "probe:1", deploy: {mode: global}}
timeline:
  - {at: 500ms, leave: w2}
  - {at: 30s, join: w2, as: manager}
  - {at: 30s, when: {event: EntriesApplied, count: 3}, partition: w2, for: 50s}
  - {at: 300s, create: probe}
seed: 8964
checks: invariants
