# Rule:   A new leader finishes a rollback as a rollback, with the settings of `rollback_config`.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
pins: [handle]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www:
    image: app:1
    deploy: {replicas: 3, update_config: {parallelism: 0}, rollback_config: {delay: 15s}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 15s, rollback: www}
  - {at: rollback + 8s, crash: m1, for: 2s}
expect:
  - {service: www, running: 2.., from: rollback}
  - {service: www, started: 9}
  - {service: www, update: rollback_completed}
