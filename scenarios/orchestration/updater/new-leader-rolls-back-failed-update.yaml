# Rule:   An update that a new leader has taken over is still rolled back if one of its new tasks fails.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  web:
    image: app:1
    deploy: {replicas: 3, update_config: {failure_action: rollback, delay: 60s, monitor: 50s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
  - {at: update + 10s, crash: m1, for: 2s}
  - {at: crash + 1s, when: {event: ContainerStarted}, wait: 3s, kill: web}
expect:
  - {service: web, update: rollback_completed}
  - {service: web, image: app:1}
  - {service: web, running: 3}
