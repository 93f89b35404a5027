# Rule:   A new leader shuts down a global job's task on a drained node, whether or not the node still meets the job's
#         constraints.
# Source: SwarmKit manager/orchestrator/jobs/global/reconciler.go, FixTask
checks: all
cluster: {managers: 1, workers: 2, nodes: {w1..w2: {labels: {pool: a}}}}
services:
  sweep:
    image: app:1
    deploy: {mode: global-job, placement: {constraints: [node.labels.pool == a]}}
    x-sim: {run: 10m}
timeline:
  - {at: steady + 1s, drain: [w1, w2]}
  - {at: drain + 1s, label: w1, labels: {pool: b}}
  - {at: drain + 2s, crash: m1, for: 2s}
expect:
  - {service: sweep, running: 2, at: drain}
  - {service: sweep, running: 0}
  - {service: sweep, completed: 0}
