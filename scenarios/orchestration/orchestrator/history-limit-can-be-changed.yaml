# Rule:   A new history limit applies to a slot from its next new task on.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, Run and tick
checks: all
cluster: {managers: 1, swarm: {task_history_limit: 4}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, kill: www.1, name: first}
  - {at: first + 1s, when: {service: www, running: 1}, wait: 2s, kill: www.1, name: second}
  - {at: second + 1s, when: {service: www, running: 1}, wait: 2s, update_swarm: default, task_history_limit: 2}
  - {at: update_swarm + 5s, kill: www.1, name: late}
expect:
  - {service: www, state: failed, tasks: 2, at: update_swarm + 4s}
  - {service: www, state: failed, tasks: 1, at: late + 7m}
