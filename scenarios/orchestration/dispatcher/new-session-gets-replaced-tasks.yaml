# Rule:   A node that returns is also sent the tasks that were replaced meanwhile, so that it reports their end.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Assignments and manager/dispatcher/assignments.go, addOrUpdateTask
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  db: {image: db:1, deploy: {resources: {reservations: {memory: 6G}}}}    # the node has room for only one task
timeline:
  - {at: 20s, partition: w1}
  - {when: {node: w1, state: down}, wait: 70s, heal: w1}
expect:
  - {service: db, started: 2}
  - {service: db, running: 1, at: heal + 7m}
