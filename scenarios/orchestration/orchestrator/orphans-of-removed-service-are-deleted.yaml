# Rule:   A removed service's task on a dead node is deleted once it is orphaned.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go
checks: all
cluster: {managers: 1, workers: 1}
services:
  web: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, crash: w1}
  - {at: crash + 1s, remove: web}
  - {at: crash + 5s, remove_node: w1, force: true}
expect:
  - {service: web, state: running, tasks: 1, at: crash + 4s}
  - {service: web, state: running, tasks: 0}
  - {service: web, state: orphaned, tasks: 0}
