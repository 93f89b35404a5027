# Rule:   New constraints stop a global service on the nodes that they exclude, and start it on those that they admit.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileServices
checks: all
cluster: {managers: 1, workers: 2}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, update: agent, deploy: {placement: {constraints: [node.hostname != w1]}}, name: first}
  - {at: first + 10s, update: agent, deploy: {placement: {constraints: [node.hostname != w2]}}, name: second}
expect:
  - {service: agent, running: 0, nodes: w1, from: first + 5s, until: second}
  - {service: agent, running: 2, nodes: [m1, w1]}
  - {service: agent, running: 2}
  - {service: agent, started: 4}
