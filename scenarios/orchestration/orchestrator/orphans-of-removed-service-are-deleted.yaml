# Rule:   A removed service's task on a dead node is deleted once it is orphaned.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, Run
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, crash: w1}
  - {at: crash + 1s, remove: www}
  - {at: crash + 5s, remove_node: w1, force: true}
expect:
  - {service: www, state: running, tasks: 1, at: crash + 4s}
  - {service: www, state: running, tasks: 0}
  - {service: www, state: orphaned, tasks: 0}
