# Rule:   The history limit does not apply to the tasks of a job.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick
checks: all
cluster: {managers: 1, swarm: {task_history_limit: 1}}
services:
  batch: {image: app:1, deploy: {mode: replicated-job, replicas: 2}, x-sim: {run: 8s}}
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 8s}}
timeline:
  - {at: steady + 1s, kill: [batch.1, sweep.m1]}
expect:
  - {service: batch, state: failed, tasks: 1}
  - {service: batch, state: complete, tasks: 2}
  - {service: sweep, state: failed, tasks: 1}
