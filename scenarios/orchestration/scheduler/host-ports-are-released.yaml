# Rule:   A task that ends frees its own host ports, and no others.
# Source: SwarmKit manager/scheduler/nodeinfo.go, removeTask
checks: all
cluster: {managers: 1, workers: 0}
services:
  old: {image: app, ports: [{target: 80, published: 8080, mode: host}]}
  new: {image: app, ports: [{target: 80, published: 8080, mode: host}]}
  stays: {image: app, ports: [{target: 80, published: 9090, mode: host}], deploy: {replicas: 2}}
timeline:
  - {at: 5s, create: new}
  - {at: 10s, remove: old}
expect:
  - {service: new, pending: 1, from: 6s, until: remove}
  - {service: new, running: 1}
  - {service: stays, pending: 1, from: 6s}
  - {convergence: waived, services: [stays]}
