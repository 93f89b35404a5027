# Rule:   A replicated job stops retrying a task that has used up `max_attempts`.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart and RecordRestartHistory
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  batch: {image: app:1, deploy: {mode: replicated-job, restart_policy: {max_attempts: 2}}, x-sim: {run: 2s, exit: 1}}
duration: 13m
expect:
  - {service: batch, started: 3}
  - {service: batch, completed: 0}
