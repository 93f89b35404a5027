# Rule:   A global job that has completed on a node does not run there again after the node is drained and activated.
# Source: SwarmKit manager/orchestrator/jobs/global/reconciler.go, ReconcileService
checks: all
cluster: {managers: 1, workers: 2}
services:
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 1m}}
timeline:
  - {at: steady + 1s, exit: sweep.w1}
  - {at: steady + 3s, drain: w1}
  - {at: drain + 2s, exit: sweep.w2}    # the job is reconciled whenever a task ends
  - {at: drain + 4s, activate: w1}
  - {at: drain + 6s, exit: sweep.m1}
expect:
  - {service: sweep, started: 3}
  - {service: sweep, completed: 3}
