# Rule:   The oldest tasks of a slot are deleted first.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick
checks: all
pins: [refusal]
cluster: {managers: 1, swarm: {task_history_limit: 2}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, exit: www.1}
  - {at: exit + 1s, when: {service: www, running: 1}, wait: 2s, kill: www.1}
expect:
  - {service: www, state: complete, tasks: 0}
  - {service: www, state: failed, tasks: 1}
