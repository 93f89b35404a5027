# Rule:   A new task's failure counts if it comes within `monitor` of the time at which the task began to run.
# Source: SwarmKit manager/orchestrator/update/updater.go, updateTask and Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 2, update_config: {monitor: 15s, delay: 30s}}
    x-sim: {pull: 0s, start: 20s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 32s, kill: www}
expect:
  - {service: www, update: updating, at: update + 31s}
  - {service: www, update: paused, within: 2s, after: kill}
