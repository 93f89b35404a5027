# Rule:   The memory that a node's tasks reserve may add up to all of its memory, but no more.
# Source: SwarmKit manager/scheduler/filter.go, ResourceFilter.Check
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {memory: 1G}, w1: {memory: 3G}}}
services:
  www:
    image: www
    deploy: {replicas: 5, resources: {reservations: {memory: 1G}}}
    x-sim: {memory: 100M}
expect:
  - {service: www, running: 1, nodes: m1}
  - {service: www, running: 3, nodes: w1}
  - {service: www, pending: 1, error: insufficient resources}
  - {convergence: waived}
