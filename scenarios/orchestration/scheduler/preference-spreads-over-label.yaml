# Rule:   A spread preference gives each value of a node or engine label the same number of tasks, and the nodes without
#         the label count as one more value.
# Source: SwarmKit manager/scheduler/nodeset.go, tree and manager/scheduler/scheduler.go, scheduleNTasksOnSubtree
checks: all
pins: [choose]
cluster:
  managers: 1
  workers: 4
  nodes:
    w1..w3: {labels: {zone: a}}
    w4: {labels: {zone: b}, engine_labels: {disk: ssd}}
services:
  www: {image: www, deploy: {replicas: 6, placement: {preferences: [{spread: node.labels.zone}]}}}
  db: {image: db, deploy: {replicas: 6, placement: {preferences: [{spread: engine.labels.disk}]}}}
timeline:
  - {at: 10s, scale: www, replicas: 7}
  - {at: 11s, scale: www, replicas: 9}
expect:
  - {service: www, running: 2, per: zone, at: 9s}
  - {service: www, running: 3, nodes: [m1, w4], per: node}
  - {service: www, running: 1, nodes: zone=a, per: node}
  - {service: db, running: 3, nodes: w4}
