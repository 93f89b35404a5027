# Rule:   A new update takes over from one that waits for a task which cannot run.
# Source: SwarmKit manager/orchestrator/update/updater.go, Update and updateTask
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2}}
timeline:
  - {at: 10s, update: www, deploy: {resources: {reservations: {memory: 64G}}}}
  - {at: 20s, update: www, deploy: {resources: {reservations: {memory: 1G}}}, name: second}
expect:
  - {service: www, pending: 1, at: 19s}
  - {service: www, started: 4}
  - {service: www, running: 2}
  - {service: www, update: completed}
