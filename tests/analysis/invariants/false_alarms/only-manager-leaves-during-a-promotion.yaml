cluster: {managers: 1, workers: 3, network: {latency: 100ms}}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 52s, promote: w3}
  - {at: 50s, when: {event: EntriesAppended, count: 4}, leave: "node of event", force: true}
  - {at: 100s, create: probe}
seed: 76733
checks: invariants
