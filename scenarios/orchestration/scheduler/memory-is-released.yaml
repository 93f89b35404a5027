# Rule:   The memory of a task that is scaled away or has failed can be reserved again.
# Source: SwarmKit manager/scheduler/nodeinfo.go, removeTask
checks: all
cluster: {managers: 1, workers: 0, defaults: {memory: 2G}}
services:
  old: {image: app, deploy: {replicas: 2, resources: {reservations: {memory: 1G}}}, x-sim: {memory: 100M}}
  new: {image: app, deploy: {resources: {reservations: {memory: 1G}}}, x-sim: {memory: 100M}}
timeline:
  - {at: 5s, create: new}
  - {at: 10s, scale: old, replicas: 1}
  - {when: {service: new, running: 1}, wait: 1s, kill: new}
expect:
  - {service: new, pending: 1, from: 6s, until: scale}
  - {service: new, started: 2}
  - {service: new, running: 1}
