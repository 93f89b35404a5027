# Rule:   New registry credentials do not replace a task that already has its image.
# Source: SwarmKit manager/orchestrator/task.go, IsTaskDirty
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, update: www, image: app:1, with_registry_auth: true}
expect:
  - {service: www, started: 1, nothing_happens: true}
  - {service: www, running: 1, from: steady, until: update + 10s, nothing_happens: true}
