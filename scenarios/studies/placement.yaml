# Question: what does the failure of a node cost when tasks are packed instead of spread?
# Expect:   with spread tasks, the service is always degraded but never down. With packed tasks, it is unaffected or down.
# Source:   docs/sweeps.md
cluster: {managers: 1, workers: 3, nodes: {m1: {availability: drain}}}
services:
  web: {image: "web:1", ports: ["8080:80"], deploy: {replicas: 6, resources: {reservations: {memory: 1G}}}}
timeline:
  - {at: steady + 5s, request: web, rate: 100/s, to: m1}
  - {at: steady + 10s, crash: one of workers}
