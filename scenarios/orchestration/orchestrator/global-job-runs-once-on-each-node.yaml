# Rule:   A global job runs once on each node that is active and meets its constraints.
# Source: SwarmKit manager/orchestrator/jobs/global/reconciler.go, ReconcileService
checks: all
cluster: {managers: 1, workers: 4, nodes: {w3: {availability: drain}, w4: {availability: pause}}}
services:
  sweep: {image: app:1, deploy: {mode: global-job, placement: {constraints: [node.role == worker]}}, x-sim: {run: 8s}}
timeline:
  - {at: 2s, create: sweep}
expect:
  - {service: sweep, running: 2, nodes: [w1, w2], reached_within: 8s, after: create}
  - {service: sweep, completed: 2}
  - {service: sweep, started: 2}
  - {service: sweep, state: pending, tasks: 0}
