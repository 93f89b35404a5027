# Question: what does a rollback undo, and what does it leave?
# Expect:   the first failure of a new task starts the rollback, which replaces tasks only in the slots that the update
#           reached. It races with the restart of the failed task. If the restart wins, the replacement has the new
#           image, and the rollback replaces it at once. Otherwise it has the old image, and waits for its restart delay.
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
  - {service: web, running: 6, from: update + 4s}   # 2s sooner if the restart wins
  - {service: web, tasks: 1..2, state: failed}      # two, if both were reported in one batch
  - {service: web, started: 10}
