# Rule:   A change to a node frees nothing that its tasks have reserved.
# Source: SwarmKit manager/scheduler/scheduler.go, createOrUpdateNode
checks: all
cluster: {managers: 1, workers: 0, defaults: {cpus: 2, memory: 2G, generic_resources: [gpu=1]}}
services:
  cpu: {image: app, deploy: {replicas: 2, resources: {reservations: {cpus: "1.5"}}}}
  memory: {image: app, deploy: {replicas: 2, resources: {reservations: {memory: 1500M}}}}
  gpu:
    image: app
    deploy:
      replicas: 2
      resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}}
timeline:
  - {at: 10s, label: m1, labels: {zone: a}}
expect:
  - {service: cpu, pending: 1, from: 5s}
  - {service: memory, pending: 1, from: 5s}
  - {service: gpu, pending: 1, from: 5s}
  - {convergence: waived}
