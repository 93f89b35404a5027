# Rule:   Even a history limit of zero deletes only tasks that have ended.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick and taskInTerminalState
checks: all
cluster: {managers: 1, workers: 1, swarm: {task_history_limit: 0}}
services:
  www: {image: app:1, x-sim: {starts_on: w1, stop: 8s}}
timeline:
  - {at: steady + 1s, drain: w1}
expect:
  - {service: www, state: running, tasks: 1, from: steady, until: drain + 7s}
  - {service: www, running: 1, nodes: m1, within: 8s..15s, after: drain}
  - {service: www, state: shutdown, tasks: 0}
