# Rule:   A global task is shut down when its node goes down, and the node gets a new one when it returns.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, partition: w1}
  - {when: {node: w1, state: down}, wait: 5s, heal: w1}
expect:
  - {service: agent, pending: 0, from: partition, until: heal}
  - {service: agent, state: shutdown, tasks: 1..}
  - {service: agent, running: 1, per: node, at: heal + 7m}
