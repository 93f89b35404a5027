# Rule:   With `failure_action: continue`, an update replaces all tasks although the new ones fail.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 3, update_config: {failure_action: continue}, restart_policy: {condition: none}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
expect:
  - {service: www, running: 0}
  - {service: www, update: completed}
  - {service: www, image: app:2}
