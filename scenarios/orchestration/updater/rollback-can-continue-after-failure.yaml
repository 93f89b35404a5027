# Rule:   With `failure_action: continue` in `rollback_config`, a rollback replaces all tasks although the new ones
#         fail.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
pins: [refusal, handle]
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy:
      replicas: 2
      update_config: {parallelism: 0}
      rollback_config: {failure_action: continue}
      restart_policy: {condition: none}
timeline:
  - {at: 10s, update: www, image: app:2, x-sim: {fail: start}}
  - {at: 25s, update: www, image: app:3, x-sim: {fail: none}}
  - {at: 40s, rollback: www}
expect:
  - {service: www, running: 2, at: 39s}
  - {service: www, update: rollback_completed}
  - {service: www, running: 0}
