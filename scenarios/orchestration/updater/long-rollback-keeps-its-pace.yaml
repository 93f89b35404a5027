# Rule:   After each of many tasks, an update or a rollback waits for its own `delay`.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and worker
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {replicas: 8}}
  api:
    image: app:1
    deploy: {replicas: 2, update_config: {parallelism: 0}, rollback_config: {delay: 10m}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first, update: api, image: app:2}
  - {at: first + 7m, rollback: api}    # the suite allows a component six minutes more than `delay`
expect:
  - {service: www, update: completed, within: 50m, after: first}
  - {service: api, started: 1, from: rollback, until: rollback + 10m}
  - {service: api, update: rollback_completed}
