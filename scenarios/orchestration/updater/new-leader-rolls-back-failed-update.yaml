# Rule:   An update that a new leader has taken over is still rolled back if one of its new tasks fails.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and rollbackUpdate
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www:
    image: app:1
    deploy: {replicas: 3, update_config: {failure_action: rollback, delay: 60s, monitor: 50s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 10s, crash: m1, for: 2s}
  - {at: crash + 1s, when: {event: ContainerStarted}, wait: 3s, kill: www}
expect:
  - {service: www, update: rollback_completed}
  - {service: www, image: app:1}
  - {service: www, running: 3}
