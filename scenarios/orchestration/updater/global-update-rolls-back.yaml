# Rule:   A failed update of a global service is rolled back like that of a replicated one.
# Source: SwarmKit manager/orchestrator/global/global.go
checks: all
cluster: {managers: 1, workers: 2}
services:
  web: {image: app:1, deploy: {mode: global, update_config: {failure_action: rollback, delay: 2s}}}
timeline:
  - {at: steady + 1s, update: web, image: app:2, x-sim: {fail: start}}
expect:
  - {service: web, running: 2.., from: steady}
  - {service: web, running: 1, per: node}
  - {service: web, image: app:1}
  - {service: web, update: rollback_completed}
