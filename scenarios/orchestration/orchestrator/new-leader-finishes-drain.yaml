# Rule:   A new leader takes the tasks off a node whose drain the old one had only stored.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, FixTask
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 2s, drain: w1}
  - {at: steady + 1s, when: {event: NodeChanged}, crash: leader}
expect:
  - {node: w1, running: 0}
  - {service: www, running: 1, nodes: w2}
