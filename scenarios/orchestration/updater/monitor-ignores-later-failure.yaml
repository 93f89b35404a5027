# Rule:   A new task's failure does not count if it comes after `monitor`, even while the update is still under way.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 2, update_config: {monitor: 10s, delay: 30s}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 18s, kill: www}
expect:
  - {service: www, update: updating, at: kill + 2s}
  - {service: www, update: completed}
  - {service: www, running: 2}
