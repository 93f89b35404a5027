# Rule:   With `order: stop-first`, the new task starts only when the old one has stopped.
# Source: SwarmKit manager/orchestrator/update/updater.go, updateTask
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    stop_grace_period: 30s
    deploy: {update_config: {order: stop-first}}
    x-sim: {pull: 0s, start: 1s, stop: 20s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, running: ..1, from: steady}
  - {service: www, started: 0, from: update, until: update + 18s}
  - {service: www, started: 1, from: update, until: update + 30s}
