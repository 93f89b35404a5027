# Rule:   A global service is updated with its `parallelism` and `delay`, and each new task runs on the node of the old
#         one.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and worker
checks: all
cluster: {managers: 1, workers: 2}
services:
  www:
    image: app:1
    deploy: {mode: global, update_config: {parallelism: 2, delay: 20s}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, started: 2, from: update, until: update + 20s}
  - {service: www, running: ..1, per: node, from: steady}
  - {service: www, running: 1, per: node}
  - {service: www, started: 6}
  - {service: www, update: completed}
