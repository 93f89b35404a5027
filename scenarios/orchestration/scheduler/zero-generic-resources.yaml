# Rule:   A node may offer zero of a generic resource, and then gets no task that reserves it.
# Source: SwarmKit api/genericresource/validate.go, HasEnough
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {generic_resources: [gpu=0]}, w1: {generic_resources: [gpu=2]}}}
services:
  www:
    image: app
    deploy:
      replicas: 2
      resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}}
expect:
  - {service: www, running: 2, nodes: w1}
