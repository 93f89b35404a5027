# Rule:   With `parallelism: 0`, an update replaces all tasks at once.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 4, update_config: {parallelism: 0}}, x-sim: {start: 4s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
expect:
  - {service: web, running: 0, at: update + 4s}
  - {service: web, started: 8}
  - {service: web, update: completed}
