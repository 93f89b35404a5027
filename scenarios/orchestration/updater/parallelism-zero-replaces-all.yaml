# Rule:   With `parallelism: 0`, an update replaces all tasks at once.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 4, update_config: {parallelism: 0}}, x-sim: {start: 4s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, running: 0, at: update + 4s}
  - {service: www, started: 8}
  - {service: www, update: completed}
