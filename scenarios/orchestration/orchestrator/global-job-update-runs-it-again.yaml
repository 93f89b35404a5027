# Rule:   An update runs a global job again on every node, and deletes the tasks of the old run.
# Source: SwarmKit manager/orchestrator/jobs/global/reconciler.go, ReconcileService
checks: all
cluster: {managers: 1, workers: 1}
services:
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 3s}}
timeline:
  - {when: {service: sweep, completed: 2}, wait: 1s, update: sweep, force: true}
expect:
  - {service: sweep, started: 2, from: update}
  - {service: sweep, completed: 2}
  - {service: sweep, state: complete, tasks: 2}
