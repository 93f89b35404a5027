# Rule:   The oldest tasks of a slot are deleted first.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go
checks: all
pins: [refusal]
cluster: {managers: 1, swarm: {task_history_limit: 2}}
services:
  web: {image: app:1}
timeline:
  - {at: steady + 1s, exit: web.1}
  - {at: exit + 70s, kill: web.1}
expect:
  - {service: web, state: complete, tasks: 0}
  - {service: web, state: failed, tasks: 1}
