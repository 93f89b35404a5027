cluster: {managers: 3, workers: 0}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 40s, promote: m3}
  - {at: 40s, when: {event: NodeChanged, count: 1}, delay: "node of event", for: 2ms, by: 94095ms}
  - {at: 130s, create: probe}
seed: 48445
checks: invariants
