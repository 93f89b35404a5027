# Rule:   A paused node keeps its replicated and global tasks.
# Source: SwarmKit manager/orchestrator/task.go, InvalidNode and manager/orchestrator/global/global.go, reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, pause: w1}
  - {at: pause + 2s, update: agent, deploy: {labels: {tier: back}}}
expect:
  - {node: w1, running: 2, from: steady}
  - {service: www, started: 1}
  - {service: agent, started: 2}
