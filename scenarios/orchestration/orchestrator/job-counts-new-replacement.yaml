# Rule:   A job counts a replacement that it has just created, even if another task ends while that is being stored.
# Source: SwarmKit manager/orchestrator/jobs/replicated/reconciler.go, ReconcileService
checks: all
pins: [choose, refusal]
cluster: {managers: 1, workers: 2, defaults: {labels: {pool: a}}, nodes: {m1: {availability: drain}}}
services:
  batch:
    image: app:1
    deploy: {mode: replicated-job, replicas: 2, placement: {constraints: [node.labels.pool == a]}}
    x-sim: {pull: 0s, start: 1s, run: 30s}
timeline:
  - {at: 9s, disk: m1, is: slow, by: 2s, for: 8s}
  - {at: 10s, label: w1, labels: {pool: b}}    # stored at 12s, and the eviction at 14s
  - {at: 13s, kill: batch}    # stored at 16s, before the replacement
expect:
  - {service: batch, completed: 2}
  - {service: batch, started: 4}
