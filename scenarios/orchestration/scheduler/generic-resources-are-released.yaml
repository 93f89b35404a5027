# Rule:   The generic resources of a task that has ended, counted or named, go to the tasks that wait for them.
# Source: SwarmKit api/genericresource/resource_management.go, Reclaim
checks: all
cluster:
  managers: 1
  workers: 1
  nodes: {m1: {generic_resources: [gpu=2]}, w1: {generic_resources: [gpu=a, gpu=b]}}
services:
  old:
    image: app
    deploy:
      replicas: 4
      resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}}
  new:
    image: app
    deploy:
      replicas: 2
      resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 2}}]}}
timeline:
  - {at: 5s, create: new}
  - {at: 10s, remove: old}
expect:
  - {service: new, pending: 2, from: 6s, until: remove}
  - {service: new, running: 1, per: node}
