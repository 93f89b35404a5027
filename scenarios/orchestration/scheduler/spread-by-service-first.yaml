# Rule:   A task goes to the node with the fewest tasks of its own service, even if that node has the most tasks in
#         total.
# Source: SwarmKit manager/scheduler/scheduler.go, scheduleTaskGroup
checks: all
pins: [choose]
cluster: {managers: 1, workers: 1}
services:
  other: {image: other, deploy: {replicas: 2, placement: {constraints: [node.hostname == w1]}}}
  together: {image: www, deploy: {replicas: 2}}
  singly: {image: www}
timeline:
  - {at: 5s, create: together}
  - {at: 6s, create: singly}
  - {at: 7s, scale: singly, replicas: 2}
  - {at: 13s, scale: together, replicas: 4}
  - {at: 13s, scale: singly, replicas: 3}
  - {at: 14s, scale: singly, replicas: 4}
expect:
  - {service: together, running: 1, per: node, at: 12s}
  - {service: singly, running: 1, per: node, at: 12s}
  - {service: together, running: 2, per: node}
  - {service: singly, running: 2, per: node}
