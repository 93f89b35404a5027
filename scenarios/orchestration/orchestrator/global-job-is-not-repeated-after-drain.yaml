# Rule:   A completed global job is not repeated after a drain of its node, unless a leader is elected meanwhile.
# Source: SwarmKit manager/orchestrator/jobs/global/reconciler.go, ReconcileService and FixTask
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
