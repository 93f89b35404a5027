# Question: what does a rollback undo, and what does it leave?
# Expect:   the first failure of a new task starts the rollback, which replaces tasks only in the slots that the update
#           reached. By then the failed task already has a replacement with the new image, which is waiting for its
#           restart delay. The rollback replaces that task immediately, without the delay.
# Source:   SwarmKit manager/orchestrator/update/updater.go, restart/restart.go.
duration: 30s
cluster: {managers: 1, workers: 3}
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 6
      restart_policy: {condition: any, delay: 2s}
      update_config: {parallelism: 2, delay: 1s, monitor: 3s, failure_action: rollback}
      rollback_config: {parallelism: 2, delay: 1s, monitor: 2s}
    x-sim: {pull: 0s, start: 0s, stop: 0s, on_stop: complete}
timeline:
  - {at: 200ms, create: web}
  - {at: 2s, update: web, image: "nginx:1.28", x-sim: {run: 500ms, exit: 1}}
expect:
  - {service: web, update: rollback_completed, within: 5s, after: update}
  - {service: web, running: 6, from: update + 2s}   # sooner than the restart delay allows
  - {service: web, tasks: 1..2, state: failed}      # two, if both were reported in one batch
  - {service: web, started: 10}
