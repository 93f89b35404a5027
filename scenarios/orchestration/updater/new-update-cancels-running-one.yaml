# Rule:   A new update cancels the running one at once, so tasks that were not reached skip the version in between.
# Source: SwarmKit manager/orchestrator/update/updater.go, Update and Cancel
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 30s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first + 10s, update: www, image: app:3, name: second}
expect:
  - {service: www, started: 1, from: second, until: second + 8s}
  - {service: www, started: 1, from: second, until: second + 30s}
  - {service: www, started: 7}
  - {service: www, update: completed}
