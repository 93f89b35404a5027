# Rule:   A global task that fails on a paused node is replaced only when the node is activated.
# Source: SwarmKit manager/orchestrator/global/global.go, tickTasks and reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, pause: w1}
  - {at: pause + 2s, kill: agent.w1}
  - {at: kill + 4s, label: w1, labels: {rack: a}}
  - {at: kill + 10s, activate: w1}
expect:
  - {service: agent, pending: 0, from: kill, until: activate}
  - {service: agent, running: 1, nodes: w1, within: 5s, after: activate}
