# Rule:   A new leader finishes an update, and does not replace the tasks that are already up to date.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and isSlotDirty
checks: all
pins: [handle]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 15s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 8s, crash: m1, for: 2s}
expect:
  - {service: www, running: 2.., from: steady}
  - {service: www, started: 6}
  - {service: www, update: completed}
