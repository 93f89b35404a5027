# Rule:   Without a `rollback_config`, a rollback replaces one task at a time, whatever `update_config` says.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {parallelism: 0}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 15s, rollback: www}
expect:
  - {service: www, running: 2..3, from: rollback}
  - {service: www, started: 9}
