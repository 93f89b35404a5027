# Rule:   When a task of a global job ends, the job's tasks on drained nodes are shut down.
# Source: SwarmKit manager/orchestrator/jobs/global/reconciler.go, ReconcileService
checks: all
cluster: {managers: 1, workers: 1}
services:
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 1m}}
timeline:
  - {at: steady + 1s, drain: w1}
  - {at: drain + 3s, exit: sweep.m1}
expect:
  - {service: sweep, running: 0, from: exit + 5s}
  - {service: sweep, completed: 1}
