# Rule:   Among equal replicas, scaling down removes those with the highest slot numbers.
# Source: SwarmKit manager/orchestrator/replicated/slot.go, slotsByRunningState.Less
checks: all
pins: [wrong-task-scaled-down]
cluster: {managers: 1, workers: 3}
services:
  www: {image: app:1, deploy: {replicas: 4}, x-sim: {starts_on: [w2, w1, w3, m1]}}
timeline:
  - {at: steady + 1s, scale: www, replicas: 2}
expect:
  - {service: www, running: 2, nodes: [w1, w2]}
  - {service: www, running: 2}
