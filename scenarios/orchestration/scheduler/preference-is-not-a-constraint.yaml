# Rule:   Tasks that do not fit into their share of a spread preference run elsewhere.
# Source: SwarmKit manager/scheduler/scheduler.go, scheduleNTasksOnSubtree
checks: all
cluster:
  managers: 1
  workers: 2
  nodes:
    m1: {labels: {zone: a}, cpus: 1}
    w1: {labels: {zone: b}, availability: pause}
    w2: {labels: {zone: c}, cpus: 8}
services:
  www:
    image: www
    deploy:
      replicas: 6
      resources: {reservations: {cpus: "1"}}
      placement: {preferences: [{spread: node.labels.zone}]}
expect:
  - {service: www, running: 6}
  - {service: www, running: 5.., nodes: w2}
