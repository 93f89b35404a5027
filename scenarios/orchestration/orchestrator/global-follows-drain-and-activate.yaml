# Rule:   A global task stops without a replacement when its node is drained, and returns when the node is activated.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, drain: w1}
  - {at: drain + 6s, update: agent, deploy: {labels: {tier: back}}}
  - {at: drain + 12s, activate: w1}
expect:
  - {service: agent, running: 1, from: drain + 4s, until: activate}
  - {service: agent, pending: 0, from: drain, until: activate}
  - {service: agent, running: 1, nodes: w1, within: 5s, after: activate}
  - {service: agent, started: 3}
