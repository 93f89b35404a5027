# Rule:   A node must meet all of a task's constraints, and no node meets one with an unknown key.
# Source: SwarmKit manager/constraint/constraint.go, NodeMatches
checks: all
cluster:
  managers: 1
  workers: 2
  nodes: {m1: {labels: {zone: a}}, w1: {labels: {zone: a}}}
services:
  www: {image: www, deploy: {replicas: 3, placement: {constraints: [node.labels.zone == a, node.role == worker]}}}
  typo: {image: www, deploy: {placement: {constraints: [node.zone != b]}}}
expect:
  - {service: www, running: 3, nodes: w1}
  - {service: typo, pending: 1, error: scheduling constraints not satisfied}
  - {convergence: waived, services: [typo]}
