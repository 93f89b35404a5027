# Rule:   A task that must run on a worker is evicted when its node is promoted.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, workers: 2}
services:
  www: {image: app:1, deploy: {placement: {constraints: [node.role == worker]}}, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, promote: w1}
expect:
  - {service: www, running: 0, nodes: w1}
  - {service: www, running: 1, nodes: w2}
