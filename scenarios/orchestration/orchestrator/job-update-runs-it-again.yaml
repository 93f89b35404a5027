# Rule:   An update runs a replicated job again in full, stops the unfinished tasks of the old run, and keeps its
#         finished ones.
# Source: SwarmKit manager/orchestrator/jobs/replicated/reconciler.go, ReconcileService
checks: all
cluster: {managers: 1}
services:
  batch: {image: app:1, deploy: {mode: replicated-job, replicas: 2}, x-sim: {run: 10s}}
timeline:
  - {at: 1s, create: batch, max_concurrent: 1}
  - {when: {service: batch, completed: 1}, wait: 4s, update: batch, force: true}
expect:
  - {service: batch, started: 2, from: update}
  - {service: batch, completed: 2}
  - {service: batch, state: complete, tasks: 3}
