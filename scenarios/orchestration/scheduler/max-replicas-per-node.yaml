# Rule:   A node gets at most `max_replicas_per_node` tasks of a service, whatever other services it runs.
# Source: SwarmKit manager/scheduler/filter.go, MaxReplicasFilter.Check
checks: all
cluster: {managers: 1, workers: 1}
services:
  other: {image: other, deploy: {mode: global}}
  www: {image: www, deploy: {replicas: 5, placement: {max_replicas_per_node: 2}}}
  single: {image: www, deploy: {replicas: 1, placement: {max_replicas_per_node: 1}}}
timeline:
  - {at: 10s, scale: single, replicas: 3}
expect:
  - {service: www, running: 2, per: node}
  - {service: www, pending: 1, error: max replicas per node}
  - {service: single, running: 1, per: node}
  - {convergence: waived, services: [www, single]}
