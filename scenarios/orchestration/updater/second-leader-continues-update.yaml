# Rule:   An update that two changes of leader interrupt replaces each task once, and completes.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and isSlotDirty
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {replicas: 4, update_config: {delay: 60s}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 10s, crash: m1, for: 2s, name: first}
  - {at: update + 50s, crash: m1, for: 2s, name: second}
expect:
  - {service: www, update: updating, at: second}
  - {service: www, update: completed}
  - {service: www, started: 8}
  - {service: www, running: 4}
