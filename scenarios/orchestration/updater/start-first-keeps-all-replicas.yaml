# Rule:   With `order: start-first`, the old task is stopped only when the new one runs and is healthy.
# Source: SwarmKit manager/orchestrator/update/updater.go, updateTask
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    healthcheck: {test: [CMD, check], interval: 1s, start_period: 20s, start_interval: 1s}
    deploy: {replicas: 2, update_config: {order: start-first}}
    x-sim: {pull: 0s, start: 1s, stop: 1s, health: 10s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, running: 3, at: update + 8s}
  - {service: www, state: running, tasks: 2.., from: steady}
  - {service: www, started: 4}
  - {service: www, running: 2}
  - {service: www, update: completed}
