# Rule:   A negative history limit keeps every task of a service without `max_attempts`.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick
checks: all
cluster: {managers: 1, swarm: {task_history_limit: -1}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, update: www, force: true, times: 6, every: 10s}
expect:
  - {service: www, state: shutdown, tasks: 6}
