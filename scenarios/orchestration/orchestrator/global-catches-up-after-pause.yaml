# Rule:   A paused node misses the update of a global service, and replaces its outdated task when it is activated.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileServices and reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, pause: w1}
  - {at: pause + 1s, update: agent, image: app:2}
  - {when: {service: agent, update: completed}, wait: 1s, activate: w1}
expect:
  - {service: agent, started: 1, from: update, until: activate}
  - {service: agent, started: 1, from: activate}
  - {service: agent, running: 1, per: node}
