# Rule:   A job of either mode replaces a task that fails, but none that completes, even with the condition `any`.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1}
services:
  batch: {image: app:1, deploy: {mode: replicated-job, replicas: 2, restart_policy: {condition: any}}, x-sim: {run: 8s}}
  sweep: {image: app:1, deploy: {mode: global-job, restart_policy: {condition: any}}, x-sim: {run: 8s}}
timeline:
  - {at: steady + 1s, kill: [batch.1, sweep.w1]}
expect:
  - {service: batch, completed: 2}
  - {service: batch, started: 3}
  - {service: sweep, completed: 2}
  - {service: sweep, started: 3}
