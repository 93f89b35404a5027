# Rule:   Scaling down removes a replica that has no node before any that runs, even on a crowded node.
# Source: SwarmKit manager/orchestrator/replicated/slot.go, slotsByIndex.Less
checks: all
pins: [wrong-task-scaled-down]
cluster: {managers: 1, workers: 1, defaults: {cpus: 2}}
services:
  www:
    image: app:1
    deploy: {replicas: 3, resources: {reservations: {cpus: "1"}}}
    x-sim: {starts_on: [w1, m1, m1]}
timeline:
  - {at: steady + 1s, drain: w1}
  - {at: drain + 5s, scale: www, replicas: 2}
expect:
  - {service: www, pending: 1, at: drain + 4s}
  - {service: www, running: 2, from: scale}
  - {service: www, pending: 0}
