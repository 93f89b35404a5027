# Rule:   A slot of a service with `max_attempts` keeps one task more than that number, whatever the history limit is.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick
checks: all
pins: [refusal]
cluster: {managers: 1, swarm: {task_history_limit: 3}}
services:
  more: {image: app:1, deploy: {restart_policy: {max_attempts: 3}}, x-sim: {run: 2s, exit: 1}}
  fewer: {image: app:1, deploy: {restart_policy: {max_attempts: 1}}}
timeline:
  - {at: 10s, update: fewer, force: true, times: 2, every: 10s}
duration: 19m
expect:
  - {service: more, state: failed, tasks: 4}
  - {service: fewer, state: shutdown, tasks: 1}
  - {service: more, running: 0}
