# Rule:   A new update takes over from one that waits for a task which cannot run.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 2}}
timeline:
  - {at: 10s, update: web, deploy: {resources: {reservations: {memory: 64G}}}}
  - {at: 20s, update: web, deploy: {resources: {reservations: {memory: 1G}}}, name: second}
expect:
  - {service: web, pending: 1, at: 19s}
  - {service: web, started: 4}
  - {service: web, running: 2}
  - {service: web, update: completed}
