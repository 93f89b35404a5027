# Rule:   A task needs a node with enough free generic resources, counted or named, as well as its CPUs and memory.
# Source: SwarmKit manager/scheduler/filter.go, ResourceFilter.Check and api/genericresource/validate.go, HasEnough
checks: all
cluster:
  managers: 1
  workers: 4
  nodes:
    w1: {generic_resources: [gpu=4]}
    w2: {generic_resources: [gpu=a, gpu=b, gpu=c, gpu=d, gpu=e]}
    w3: {generic_resources: [gpu=8], cpus: 1}
    w4: {generic_resources: [gpu=8], memory: 1G}
services:
  train:
    image: train
    deploy:
      replicas: 5
      resources:
        reservations: {cpus: "1.25", memory: 2G, generic_resources: [{discrete_resource_spec: {kind: gpu, value: 2}}]}
expect:
  - {service: train, running: 2, nodes: [w1, w2], per: node}
  - {service: train, pending: 1, error: insufficient resources}
  - {convergence: waived}
