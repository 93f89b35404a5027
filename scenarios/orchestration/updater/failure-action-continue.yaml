# Rule:   With `failure_action: continue`, an update replaces all tasks although the new ones fail.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web:
    image: app:1
    deploy: {replicas: 3, update_config: {failure_action: continue}, restart_policy: {condition: none}}
timeline:
  - {at: steady + 1s, update: web, image: app:2, x-sim: {fail: start}}
expect:
  - {service: web, running: 0}
  - {service: web, update: completed}
  - {service: web, image: app:2}
