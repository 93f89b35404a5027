# Rule:   A rollback during an update stops that update at once, and replaces only the tasks that it had reached.
# Source: SwarmKit manager/orchestrator/update/updater.go, Update and Cancel
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 1m}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 10s, rollback: www}
expect:
  - {service: www, started: 1, from: rollback, until: rollback + 10s}
  - {service: www, started: 5}
  - {service: www, update: rollback_completed}
