# Rule:   An update creates no more tasks once its service is removed.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 3, update_config: {delay: 10s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
  - {at: update + 6s, remove: web}
expect:
  - {service: web, started: 0, from: remove, until: remove + 30s}
  - {service: web, running: 0}
