# Rule:   A global service has one task on each active node that meets its constraints, including one that joins later.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileServices and reconcileOneNode
checks: all
cluster: {managers: 1, workers: 3, nodes: {w2: {availability: drain}, w3: {availability: pause}}}
services:
  agent: {image: app:1, deploy: {mode: global, placement: {constraints: [node.role == worker]}}}
timeline:
  - {at: steady + 1s, join: w4}
expect:
  - {service: agent, running: 1, per: node, nodes: [w1, w4]}
  - {service: agent, started: 2}
  - {service: agent, pending: 0}
