# Rule:   A new task that finds no node holds up the update for as long as it takes, and is not a failure.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3}}
timeline:
  - {at: steady + 1s, update: www, deploy: {placement: {constraints: [node.labels.disk == ssd]}}, image: app:2}
  - {at: update + 5m, label: m1, labels: {disk: ssd}}
expect:
  - {service: www, running: 2, from: update + 5s, until: label}
  - {service: www, update: updating, from: update + 5s, until: label}
  - {service: www, started: 6}
  - {service: www, update: completed}
