# Rule:   The CPUs that a node's tasks reserve may add up to all of its CPUs, but no more, and limits do not count.
# Source: SwarmKit manager/scheduler/filter.go, ResourceFilter.Check
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {cpus: 2}, w1: {cpus: 4}}}
services:
  www: {image: www, deploy: {replicas: 7, resources: {reservations: {cpus: "1"}, limits: {cpus: "2"}}}}
expect:
  - {service: www, running: 2, nodes: m1}
  - {service: www, running: 4, nodes: w1}
  - {service: www, pending: 1, error: insufficient resources}
  - {convergence: waived}
