cluster: {managers: 1, workers: 2}
services:
  agent: {image: "agent:1", deploy: {mode: global, update_config: {order: start-first, delay: 10s}}}
timeline:
  - {at: 10s, update: agent, image: "agent:2"}
  - {at: 12s, pause: w1}
  - {at: 12500ms, pause: w2}
  - {at: 60s, rollback: agent}
checks: invariants
