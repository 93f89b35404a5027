# Question: does a service stay up while all workers are rebooted, one after the other?
# Expect:   yes: each worker is drained first, so its tasks are running elsewhere by the time it shuts down.
# Source:   docs.docker.com on draining a node before maintenance; SwarmKit manager/orchestrator/replicated.
cluster: {managers: 1, workers: 4, nodes: {m1: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 8}}
timeline:
  - {at: steady + 5s, drain: workers, parallel: 1, every: 1m}
  - {at: drain-1 + 20s, stop_engine: workers, for: 20s, parallel: 1, every: 1m}
  - {at: drain-1 + 50s, activate: workers, parallel: 1, every: 1m}
expect:
  - {service: web, running: 5.., from: drain-1}
  - {service: web, restored_within: 15s}
  - {node: workers, state: ready}
