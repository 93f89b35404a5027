# Rule:   A node is checked against the service's current constraints, and not those with which a task was created.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, workers: 1, defaults: {labels: {disk: ssd}}}
services:
  db: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, update: db, deploy: {placement: {constraints: [node.labels.disk == ssd]}}}
  - {at: update + 5s, label: w1, labels: {disk: hdd}}
expect:
  - {service: db, running: 1, nodes: w1, from: steady, until: label}
  - {service: db, running: 1, nodes: m1}
