# Rule:   When a whole zone is lost, its tasks move to the other zone, even if they take all the room that is left.
# Source: SwarmKit manager/scheduler/scheduler.go, scheduleNTasksOnSubtree
checks: all
cluster:
  managers: 1
  workers: 2
  defaults: {cpus: 3, memory: 3GiB, labels: {zone: b}}
  nodes: {m1: {availability: pause, labels: {zone: a}}}
services:
  www:
    image: app:1
    deploy:
      replicas: 3
      placement: {preferences: [{spread: node.labels.zone}]}
      resources: {reservations: {cpus: "1", memory: 1GiB}}
timeline:
  - {at: steady + 1s, activate: m1}
  - {at: activate + 1s, crash: zone=b}
expect:
  - {service: www, running: 3, nodes: m1}
