# Rule:   Each slot, and each node of a global service, keeps `task_history_limit` tasks, including the current one.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick
checks: all
cluster: {managers: 1, workers: 1, swarm: {task_history_limit: 3}}
services:
  www: {image: app:1, deploy: {replicas: 2}}
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, kill: [www, agent], times: 3, every: 7m}
expect:
  - {service: www, state: failed, tasks: 4}
  - {service: agent, state: failed, tasks: 4}
