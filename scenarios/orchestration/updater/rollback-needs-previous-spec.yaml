# Rule:   A service cannot be rolled back before its first update, or after an automatic rollback, which discards the
#         failed spec.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {update_config: {failure_action: rollback}}}
timeline:
  - {at: steady, rollback: web, refused: does not have a previous spec}
  - {at: steady + 1s, update: web, image: app:2, x-sim: {fail: start}}
  - {at: update + 30s, rollback: web, refused: does not have a previous spec}
expect:
  - {service: web, image: app:1}
  - {service: web, running: 1}
