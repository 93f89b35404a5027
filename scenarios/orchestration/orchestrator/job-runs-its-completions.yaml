# Rule:   A replicated job runs `max_concurrent` tasks at a time, until as many as its replicas have completed.
# Source: SwarmKit manager/orchestrator/jobs/replicated/reconciler.go, ReconcileService
checks: all
cluster: {managers: 1}
services:
  batch: {image: app:1, deploy: {mode: replicated-job, replicas: 5}, x-sim: {run: 6s}}
timeline:
  - {at: 1s, create: batch, max_concurrent: 2}
expect:
  - {service: batch, running: 2, reached_within: 8s, after: create}
  - {service: batch, running: ..2, from: create}
  - {service: batch, completed: 5}
  - {service: batch, started: 5}
