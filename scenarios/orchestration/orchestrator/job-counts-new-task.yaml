# Rule:   A job counts a task that it has just created, even if another task ends while that is being stored.
# Source: SwarmKit manager/orchestrator/jobs/replicated/reconciler.go, ReconcileService
checks: all
pins: [choose, refusal]
cluster:
  managers: 1
  workers: 2
  defaults: {labels: {pool: a}}
  nodes: {m1: {availability: drain}, w2: {images: ["app:1"]}}    # the task on w1 is still pulling when it is evicted
services:
  batch:
    image: app:1
    deploy: {mode: replicated-job, replicas: 3, placement: {constraints: [node.labels.pool == a]}}
    x-sim: {pull: 30s, start: 1s, run: 20s}
timeline:
  - {at: 0s, create: batch, max_concurrent: 2}
  - {at: 9s, disk: m1, is: slow, by: 2s, for: 8s}
  - {at: 10s, label: w1, labels: {pool: b}}    # stored at 12s
  - {at: 11s, exit: batch}    # stored at 14s, the eviction at 16s, and the new task after that
expect:
  - {service: batch, completed: 3}
  - {service: batch, started: 3}
