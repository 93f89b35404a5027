# Rule:   A new leader deletes the tasks of a service whose removal the old one had only stored.
# Source: SwarmKit manager/orchestrator/taskinit/init.go, CheckTasks
checks: all
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 2s, remove: www}
  - {at: steady + 1s, when: {event: ServiceChanged}, crash: leader}
expect:
  - {node: w1, running: 0}
  - {service: www, state: running, tasks: 0}
