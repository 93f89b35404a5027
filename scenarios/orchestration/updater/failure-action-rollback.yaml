# Rule:   With `failure_action: rollback`, a failure restores the previous spec, and only the tasks that were updated
#         are replaced.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and rollbackUpdate
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {failure_action: rollback, delay: 2s}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
expect:
  - {service: www, running: 2.., from: steady}
  - {service: www, update: rollback_completed}
  - {service: www, image: app:1}
  - {service: www, started: 4}
  - {service: www, running: 3}
