# Rule:   If new tasks fail after an automatic rollback has discarded the previous spec, the spec stays as it is.
# Source: SwarmKit manager/orchestrator/update/updater.go, rollbackUpdate
checks: all
pins: [handle]
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy:
      replicas: 4
      update_config: {parallelism: 0, monitor: 30s, failure_action: rollback}
      rollback_config: {parallelism: 1, failure_action: rollback}    # a failed rollback leaves outdated tasks behind
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 10s, fail_tasks: m1, for: 30s}
  - {at: update + 11s, kill: www.1}
expect:
  - {service: www, image: app:1, from: kill + 2s}
  - {service: www, running: 4}
