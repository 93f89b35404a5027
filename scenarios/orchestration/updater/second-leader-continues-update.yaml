# Rule:   An update that two changes of leader interrupt replaces each task once, and completes.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  web: {image: app:1, deploy: {replicas: 4, update_config: {delay: 60s}}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
  - {at: update + 10s, crash: m1, for: 2s, name: first}
  - {at: update + 50s, crash: m1, for: 2s, name: second}
expect:
  - {service: web, update: updating, at: second}
  - {service: web, update: completed}
  - {service: web, started: 8}
  - {service: web, running: 4}
