# Rule:   When a job next creates a task, it reuses the slot of a task that failed and was not restarted.
# Source: SwarmKit manager/orchestrator/jobs/replicated/reconciler.go, ReconcileService
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  batch:
    image: app:1
    deploy: {mode: replicated-job, replicas: 2, restart_policy: {condition: none}}
    x-sim: {run: 15s}
timeline:
  - {at: 8s, kill: batch.1}
  - {at: 26s, exit: batch.1}    # the other task has completed, so the job has filled this slot again
expect:
  - {service: batch, completed: 2, at: 28s}
  - {service: batch, started: 3}
