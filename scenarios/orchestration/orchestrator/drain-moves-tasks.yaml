# Rule:   The tasks of a drained node are stopped and replaced elsewhere, and no other task is touched.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, handleNodeChange and restartTasksByNodeID
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3}, x-sim: {starts_on: [w1, w1, m1]}}
  api: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, drain: w1}
expect:
  - {node: w1, running: 0}
  - {service: www, running: 3}
  - {service: www, started: 2, from: drain}
  - {service: api, running: 1}
