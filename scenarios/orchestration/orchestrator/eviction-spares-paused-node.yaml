# Rule:   A paused node keeps a task whose constraints it no longer meets, until it is activated.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, workers: 1, defaults: {labels: {disk: ssd}}}
services:
  db: {image: app:1, deploy: {placement: {constraints: [node.labels.disk == ssd]}}, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, pause: w1}
  - {at: pause + 1s, label: w1, labels: {disk: hdd}}
  - {at: label + 10s, activate: w1}
expect:
  - {service: db, running: 1, nodes: w1, from: steady, until: activate}
  - {service: db, running: 1, nodes: m1}
