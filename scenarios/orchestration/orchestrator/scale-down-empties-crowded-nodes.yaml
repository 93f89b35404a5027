# Rule:   Scaling down removes replicas from the nodes that have the most.
# Source: SwarmKit manager/orchestrator/replicated/services.go, reconcile
checks: all
pins: [wrong-task-scaled-down]
cluster: {managers: 1, workers: 2}
services:
  www: {image: app:1, deploy: {replicas: 6}, x-sim: {starts_on: [w1, w1, w1, w2, w2, m1]}}
timeline:
  - {at: steady + 1s, scale: www, replicas: 3}
expect:
  - {service: www, running: 1, per: node}
  - {service: www, started: 6}
