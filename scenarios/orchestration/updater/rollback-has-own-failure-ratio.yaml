# Rule:   A rollback is paused when its failures exceed the `max_failure_ratio` of `rollback_config`.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and pauseUpdate
checks: all
pins: [handle]
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy:
      replicas: 4
      update_config: {parallelism: 0, failure_action: continue}
      rollback_config: {max_failure_ratio: 0.25, delay: 2s}
      restart_policy: {condition: none}
timeline:
  - {at: 10s, update: www, image: app:2, x-sim: {fail: start}}
  - {at: 25s, update: www, image: app:3, x-sim: {fail: none}}
  - {at: 40s, rollback: www}
expect:
  - {service: www, update: rollback_paused}
  - {service: www, running: 2}
  - {convergence: waived}
