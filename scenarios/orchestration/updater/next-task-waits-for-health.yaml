# Rule:   An update goes on to the next task only when the new one is healthy.
# Source: SwarmKit manager/orchestrator/update/updater.go, updateTask
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    healthcheck: {test: [CMD, check], interval: 1s, start_period: 30s, start_interval: 1s}
    deploy: {replicas: 2}
    x-sim: {pull: 0s, start: 1s, stop: 1s, health: 15s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, started: 1, from: update, until: update + 15s}
  - {service: www, state: running, tasks: 1.., from: steady}
  - {service: www, update: completed}
