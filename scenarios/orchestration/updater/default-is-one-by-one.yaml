# Rule:   Without an `update_config`, an update replaces one task at a time, and stops it before the new one starts.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3}, x-sim: {start: 1s, stop: 3s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, running: 2..3, from: steady}
  - {service: www, update: none, until: update}
  - {service: www, update: updating, at: update + 2s}
  - {service: www, started: 6}
  - {service: www, update: completed}
