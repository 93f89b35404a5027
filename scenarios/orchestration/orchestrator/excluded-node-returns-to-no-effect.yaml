# Rule:   When a node returns that a service's constraints exclude, the service stays on its own nodes, and at rest.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, handleNodeChange
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, placement: {constraints: [node.hostname == m1]}}}
timeline:
  - {at: steady + 1s, crash: w1}
  - {when: {node: w1, state: down}, recover: w1}
expect:
  - {node: w1, state: ready, at: recover + 2m}
  - {service: www, running: 3, nodes: m1, nothing_happens: true}
