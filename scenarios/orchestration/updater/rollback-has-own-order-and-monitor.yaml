# Rule:   A rollback takes `order` and `monitor` from `rollback_config`, not from `update_config`.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {update_config: {order: stop-first, monitor: 2s}, rollback_config: {order: start-first, monitor: 20s}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 10s, rollback: www}
expect:
  - {service: www, running: ..1, until: rollback}
  - {service: www, running: 1.., from: rollback}
  - {service: www, update: rollback_completed, within: 19s..28s, after: rollback}
