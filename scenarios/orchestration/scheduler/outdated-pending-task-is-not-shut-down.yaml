# Rule:   The scheduler does not shut down a pending task of an earlier version of its service while the task should
#         run.
# Source: SwarmKit manager/scheduler/scheduler.go, noSuitableNode
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {placement: {constraints: [node.labels.disk == ssd]}}}
timeline:
  - {at: 5s, scale: www, replicas: 2}
expect:
  - {service: www, state: shutdown, tasks: 0, from: scale, until: 30s}
  - {service: www, pending: 2}
  - {convergence: waived}
