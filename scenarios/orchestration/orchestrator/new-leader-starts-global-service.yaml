# Rule:   A new leader creates the tasks of a global service that the old one had only stored.
# Source: SwarmKit manager/orchestrator/global/global.go, Run and reconcileServices
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 2s, create: agent}
  - {at: steady + 1s, when: {event: ServiceChanged}, crash: leader}
expect:
  - {service: agent, running: 2}
