# A rollback is never rolled back. It is paused and then marked as a completed update, but the new spec is gone.
cluster: {managers: 1, workers: 0}
services:
  web:
    image: "web:1"
    x-sim: {run: 2s, exit: 1}
    deploy:
      replicas: 3
      restart_policy: {max_attempts: 2}
      update_config: {order: start-first, failure_action: rollback}
      rollback_config: {failure_action: rollback}
timeline:
  - {at: 14s, update: web, image: "web:2"}
duration: 5m
checks: invariants
