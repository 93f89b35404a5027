# Rule:   A new history limit applies to a slot from its next new task on.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go
checks: all
cluster: {managers: 1, swarm: {task_history_limit: 4}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, kill: www.1, times: 2, every: 70s, name: early}
  - {at: early-2 + 70s, update_swarm: default, task_history_limit: 2}
  - {at: update_swarm + 5s, kill: www.1, name: late}
expect:
  - {service: www, state: failed, tasks: 2, at: update_swarm + 4s}
  - {service: www, state: failed, tasks: 1}
