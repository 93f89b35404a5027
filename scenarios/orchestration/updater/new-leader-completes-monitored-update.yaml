# Rule:   A new leader marks an update as completed if all its tasks were replaced already.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and completeUpdate
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {update_config: {monitor: 30s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 8s, crash: m1, for: 2s}
expect:
  - {service: www, update: updating, at: update + 7s}
  - {service: www, started: 2}
  - {service: www, update: completed}
