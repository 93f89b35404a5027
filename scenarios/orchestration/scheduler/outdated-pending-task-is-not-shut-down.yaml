# Rule:   The scheduler does not shut down a pending task of an earlier version of its service while the task should
#         run.
# Source: SwarmKit manager/scheduler/scheduler.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {placement: {constraints: [node.labels.disk == ssd]}}}
timeline:
  - {at: 5s, scale: web, replicas: 2}
expect:
  - {service: web, state: shutdown, tasks: 0, from: scale, until: 30s}
  - {service: web, pending: 2}
  - {convergence: waived}
