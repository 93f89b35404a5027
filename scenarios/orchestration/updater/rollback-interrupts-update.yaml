# Rule:   A rollback during an update stops that update at once, and replaces only the tasks that it had reached.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 3, update_config: {delay: 1m}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
  - {at: update + 10s, rollback: web}
expect:
  - {service: web, started: 1, from: rollback, until: rollback + 10s}
  - {service: web, started: 5}
  - {service: web, update: rollback_completed}
