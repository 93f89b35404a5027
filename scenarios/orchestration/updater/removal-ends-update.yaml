# Rule:   An update creates no more tasks once its service is removed.
# Source: SwarmKit manager/orchestrator/update/updater.go, updateTask
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 10s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 6s, remove: www}
expect:
  - {service: www, started: 0, from: remove, until: remove + 30s}
  - {service: www, running: 0}
