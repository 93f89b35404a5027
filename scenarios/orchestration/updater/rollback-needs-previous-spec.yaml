# Rule:   A service cannot be rolled back before its first update, or after an automatic rollback, which discards the
#         failed spec.
# Source: SwarmKit manager/controlapi/service.go, UpdateService
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {failure_action: rollback}}}
timeline:
  - {at: steady, rollback: www, refused: does not have a previous spec}
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
  - {at: update + 30s, rollback: www, refused: does not have a previous spec}
expect:
  - {service: www, image: app:1}
  - {service: www, running: 1}
