# Rule:   A new task that finds no node holds up the update for as long as it takes, and is not a failure.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 3}}
timeline:
  - {at: steady + 1s, update: web, deploy: {placement: {constraints: [node.labels.disk == ssd]}}, image: app:2}
  - {at: update + 5m, label: m1, labels: {disk: ssd}}
expect:
  - {service: web, running: 2, from: update + 5s, until: label}
  - {service: web, update: updating, from: update + 5s, until: label}
  - {service: web, started: 6}
  - {service: web, update: completed}
