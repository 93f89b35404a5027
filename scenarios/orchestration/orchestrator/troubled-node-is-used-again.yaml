# Rule:   A node on which tasks have failed, and which has been DOWN, takes tasks again.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {replicas: 5, placement: {constraints: [node.hostname == w1]}}}
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, kill: www}
  - {at: kill + 7m, crash: w1}
  - {when: {node: w1, state: down}, recover: w1}
expect:
  - {node: w1, availability: active, at: recover + 390s, nothing_happens: true}
  - {service: agent, running: 2}
  - {service: www, running: 5}
