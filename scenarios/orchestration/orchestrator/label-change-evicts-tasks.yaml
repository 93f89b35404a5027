# Rule:   A task is evicted and replaced elsewhere when its node's labels stop meeting its constraints.
# Source: SwarmKit manager/orchestrator/constraintenforcer/constraint_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, workers: 1, defaults: {labels: {disk: ssd}}}
services:
  db:
    image: app:1
    deploy: {replicas: 2, placement: {constraints: [node.labels.disk == ssd]}}
    x-sim: {starts_on: [w1, w1]}
  www: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, label: w1, labels: {disk: null}}
expect:
  - {service: db, state: rejected, tasks: 2}
  - {service: db, running: 2, nodes: m1}
  - {service: db, running: 2}
  - {service: www, running: 1, nodes: w1, from: steady}
