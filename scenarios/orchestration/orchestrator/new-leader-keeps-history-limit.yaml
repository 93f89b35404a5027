# Rule:   A new leader applies the history limit that the swarm has stored.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, Run
checks: all
cluster: {managers: 1, swarm: {task_history_limit: 2}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, crash: m1, for: 2s}
  - {at: crash + 90s, when: {service: www, running: 1}, wait: 2s, kill: www.1, name: first}
  - {at: first + 1s, when: {service: www, running: 1}, wait: 2s, kill: www.1, name: second}
expect:
  - {service: www, state: failed, tasks: 1, at: second + 7m}
