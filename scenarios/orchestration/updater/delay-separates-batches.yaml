# Rule:   After each batch runs, an update waits for `delay` before it begins the next one.
# Source: SwarmKit manager/orchestrator/update/updater.go, worker
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 6, update_config: {parallelism: 2, delay: 20s}}
    x-sim: {pull: 0s, start: 8s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, started: 2, from: update, until: update + 15s}
  - {service: www, running: 6, from: update + 15s, until: update + 27s}
  - {service: www, started: ..4, from: update, until: update + 62s}
  - {service: www, started: 12}
