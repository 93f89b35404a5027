# Rule:   A service's tasks are spread evenly over the nodes, whether they are created together or one at a time.
# Source: SwarmKit manager/scheduler/scheduler.go, scheduleTaskGroup and scheduleNTasksOnNodes
checks: all
pins: [choose]
cluster: {managers: 1, workers: 2}
services:
  www: {image: www, deploy: {replicas: 6}}
timeline:
  - {at: 10s, scale: www, replicas: 7, name: more}
  - {at: 11s, scale: www, replicas: 8}
  - {at: 12s, scale: www, replicas: 9}
expect:
  - {service: www, running: 2, per: node, at: 9s}
  - {service: www, running: 3, per: node}
