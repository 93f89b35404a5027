# Rule:   A failed update of a global service is rolled back like that of a replicated one.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and rollbackUpdate
checks: all
cluster: {managers: 1, workers: 2}
services:
  www: {image: app:1, deploy: {mode: global, update_config: {failure_action: rollback, delay: 2s}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
expect:
  - {service: www, running: 2.., from: steady}
  - {service: www, running: 1, per: node}
  - {service: www, image: app:1}
  - {service: www, update: rollback_completed}
