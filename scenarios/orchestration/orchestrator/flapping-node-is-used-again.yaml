# Rule:   However often a node has been DOWN, it takes tasks again when it returns.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, crash: w1, for: 7m, every: 15m, times: 5, name: outage}
expect:
  - {node: w1, availability: active, at: outage.end + 390s, nothing_happens: true}
  - {service: agent, running: 2}
