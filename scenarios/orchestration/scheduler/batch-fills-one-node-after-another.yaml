# Rule:   Tasks that are placed together go to one node until the next has fewer of them, without returning to an
#         earlier node in between.
# Source: SwarmKit manager/scheduler/scheduler.go, tick and scheduleNTasksOnNodes
checks: all
pins: [choose, handle]
cluster: {managers: 1, workers: 2, nodes: {w1..w2: {availability: pause}}}
services:
  www: {image: www, deploy: {replicas: 4}}
timeline:
  - {at: 4s, activate: w1}
  - {at: 5s, scale: www, replicas: 5}
  - {at: 9s, activate: w2}
  - {at: 10s, scale: www, replicas: 10}
expect:
  - {service: www, running: 1, nodes: w1, at: 9s}
  - {service: www, running: 2, nodes: w2}
  - {service: www, running: 4, nodes: [m1, w1], per: node}
