cluster: {managers: 3, workers: 0}
services:
  probe: {image: "probe:1"}
  agent: {image: "agent:1", deploy: {mode: global}}
timeline:
  - {at: 50s, crash: m1, for: 200s}
  - {at: 80s, update: agent, environment: {A: "1"}}
  - {at: 100s, pause: m1}
  - {at: 600s, create: probe}
seed: 883
checks: invariants
