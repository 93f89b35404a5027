# Rule:   A rollback takes `parallelism` and `delay` from `rollback_config`, not from `update_config`.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 4, update_config: {parallelism: 0}, rollback_config: {parallelism: 2, delay: 20s}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 15s, rollback: www}
expect:
  - {service: www, started: 4, from: update, until: rollback}
  - {service: www, started: 2, from: rollback, until: rollback + 20s}
  - {service: www, started: 12}
  - {service: www, update: rollback_completed}
