# Rule:   New registry credentials do not replace a task that already has its image.
# Source: SwarmKit manager/orchestrator/task.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1}
timeline:
  - {at: steady + 1s, update: web, image: app:1, with_registry_auth: true}
expect:
  - {service: web, started: 1}
  - {service: web, running: 1, from: steady, until: update + 10s}
