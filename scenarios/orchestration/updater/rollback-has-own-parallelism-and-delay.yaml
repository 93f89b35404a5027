# Rule:   A rollback takes `parallelism` and `delay` from `rollback_config`, not from `update_config`.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web:
    image: app:1
    deploy: {replicas: 4, update_config: {parallelism: 0}, rollback_config: {parallelism: 2, delay: 20s}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
  - {at: update + 15s, rollback: web}
expect:
  - {service: web, started: 4, from: update, until: rollback}
  - {service: web, started: 2, from: rollback, until: rollback + 20s}
  - {service: web, started: 12}
  - {service: web, update: rollback_completed}
