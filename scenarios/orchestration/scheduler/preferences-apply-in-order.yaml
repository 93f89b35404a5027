# Rule:   A second spread preference divides the tasks that the first one gave to each value.
# Source: SwarmKit manager/scheduler/nodeset.go, tree and manager/scheduler/scheduler.go, scheduleNTasksOnSubtree
checks: all
pins: [choose]
cluster:
  managers: 1
  workers: 3
  nodes:
    m1: {labels: {zone: a, rack: x}}
    w1: {labels: {zone: b, rack: x}}
    w2..w3: {labels: {zone: b, rack: z}}
services:
  www:
    image: www
    deploy: {replicas: 8, placement: {preferences: [{spread: node.labels.zone}, {spread: node.labels.rack}]}}
expect:
  - {service: www, running: 4, per: zone}
  - {service: www, running: 2, nodes: w1}
  - {service: www, running: 1, nodes: [w2, w3], per: node}
