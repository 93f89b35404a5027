cluster: {managers: 3, workers: 1, network: {latency: 100ms}}
networks:
  net: {}
services:
  agent: {image: "agent:1", networks: [net], deploy: {mode: global}}
  probe: {image: "probe:1"}
timeline:
  - {at: 29s, promote: w1}
  - {at: 29s, demote: m2}
  - {at: 30s, demote: m1}
  - {at: 100s, create: probe}
seed: 341
checks: invariants
