# Rule:   The tasks of a node that goes down are replaced elsewhere, and the node stops its old ones when it returns.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, handleNodeChange and restartTasksByNodeID
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2}, x-sim: {starts_on: [w1, w1]}}
timeline:
  - {at: steady + 1s, partition: w1}
  - {when: {service: www, running: 2, nodes: m1}, wait: 1s, heal: w1}
expect:
  - {service: www, running: 2}
  - {service: www, state: shutdown, tasks: 2..}
