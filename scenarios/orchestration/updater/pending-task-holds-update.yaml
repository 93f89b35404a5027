# Rule:   A new task that finds no node holds up the update for as long as it takes, and is not a failure.
# Source: SwarmKit manager/orchestrator/update/updater.go, updateTask
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3}}
  big: {image: app:1, deploy: {resources: {reservations: {memory: 7G}}}}
timeline:
  - {at: steady + 1s, update: www, deploy: {resources: {reservations: {memory: 2G}}}, image: app:2}
  - {at: update + 5m, remove: big}
expect:
  - {service: www, running: 2, from: update + 5s, until: remove}
  - {service: www, update: updating, from: update + 5s, until: remove}
  - {service: www, started: 6}
  - {service: www, update: completed}
