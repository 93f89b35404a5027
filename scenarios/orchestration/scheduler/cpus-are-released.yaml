# Rule:   The CPUs of a removed service go to the tasks that wait for them.
# Source: SwarmKit manager/scheduler/nodeinfo.go, removeTask
checks: all
cluster: {managers: 1, workers: 0, defaults: {cpus: 2}}
services:
  old: {image: app, deploy: {resources: {reservations: {cpus: "2"}}}}
  new: {image: app, deploy: {replicas: 2, resources: {reservations: {cpus: "1"}}}}
timeline:
  - {at: 5s, create: new}
  - {at: 10s, remove: old}
expect:
  - {service: new, pending: 2, from: 6s, until: remove}
  - {service: new, running: 2}
