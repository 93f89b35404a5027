# Rule:   A new leader resumes neither a paused update nor a paused rollback.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
pins: [handle]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, deploy: {replicas: 2, update_config: {delay: 2s}}}
  api:
    image: app:1
    deploy: {replicas: 2, update_config: {parallelism: 0}, rollback_config: {delay: 2s}}
timeline:
  - {at: 10s, update: api, image: app:2}
  - {at: 25s, fail_tasks: w1, for: 10s}
  - {at: 26s, update: www, image: app:2}
  - {at: 26s, rollback: api}
  - {at: 40s, crash: m1, for: 2s}
expect:
  - {service: www, running: 1.., from: steady}
  - {service: www, update: paused, from: 39s, until: 90s}
  - {service: api, update: rollback_paused, from: 39s, until: 90s}
  - {service: www, started: ..1, from: 26s}
  - {service: api, started: ..1, from: 26s}
  - {convergence: waived}
