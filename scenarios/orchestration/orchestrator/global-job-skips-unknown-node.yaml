# Rule:   A global job creates no task for a node that has not yet registered with a new leader.
# Source: SwarmKit manager/orchestrator/jobs/global/reconciler.go, ReconcileService
checks: all
pins: [unknown_period]
cluster: {managers: 1, workers: 1}
services:
  sweep: {image: app:1, deploy: {mode: global-job}, x-sim: {run: 2s}}
timeline:
  - {at: 2s, crash: w1}
  - {at: 2s, crash: m1, for: 2s}
  - {name: unknown, at: 2s, when: {node: w1, state: unknown}}
  - {at: unknown + 1s, when: {node: m1, state: ready}, create: sweep}
expect:
  - {node: w1, state: unknown, at: create.end}
  - {event: TaskChanged, service: sweep, action: CREATE, count: 1}
  - {service: sweep, completed: 1}
