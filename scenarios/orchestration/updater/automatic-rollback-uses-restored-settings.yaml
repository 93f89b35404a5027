# Rule:   An automatic rollback follows the `rollback_config` of the spec that it restores.
# Source: SwarmKit manager/orchestrator/update/updater.go, rollbackUpdate and Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy:
      replicas: 3
      update_config: {parallelism: 0, monitor: 30s, failure_action: rollback}
      rollback_config: {parallelism: 1, delay: 20s}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2, deploy: {rollback_config: {parallelism: 0, delay: 0s}}}
  - {at: update + 10s, kill: www.1}
expect:
  - {service: www, running: 1.., from: kill}
  - {service: www, update: rollback_started, from: kill + 2s, until: kill + 35s}
  - {service: www, running: 3}
  - {service: www, update: rollback_completed}
