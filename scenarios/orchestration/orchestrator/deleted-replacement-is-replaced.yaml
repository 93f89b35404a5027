# Rule:   A slot is filled again even if a history limit of zero deletes its rejected replacement during the delay.
# Source: SwarmKit manager/orchestrator/replicated/tasks.go, handleTaskEvent
checks: all
cluster: {managers: 1, swarm: {task_history_limit: 0}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, fail_tasks: m1, is: rejected, for: 2s}
  - {at: steady + 2s, kill: www.1}
expect:
  - {service: www, running: 1}
