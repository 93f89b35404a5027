# Rule:   An update waits at least for its `delay` after each task, however long that is.
# Source: SwarmKit manager/orchestrator/update/updater.go, worker
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 10m}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, started: 1, from: update, until: update + 10m}
  - {service: www, started: ..2, from: update, until: update + 20m}
  - {service: www, update: completed}
