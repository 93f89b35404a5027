# Rule:   Running replicas do not move to a node that is activated, returns or joins.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, handleNodeChange
checks: all
pins: [handle]
cluster: {managers: 1, workers: 2}
services:
  www: {image: app:1, deploy: {replicas: 3}, x-sim: {starts_on: [m1, w1, w2]}}
timeline:
  - {at: steady + 1s, drain: w1}
  - {at: steady + 1s, crash: w2}
  - {when: {service: www, running: 3, nodes: m1}, activate: w1}
  - {at: activate + 1s, recover: w2}
  - {at: activate + 1s, join: w3}
expect:
  - {service: www, running: 3, nodes: m1, from: activate}
