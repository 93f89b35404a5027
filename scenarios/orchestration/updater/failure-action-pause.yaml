# Rule:   By default, the first failure pauses an update, and the remaining tasks are left alone.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and pauseUpdate
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, update_config: {delay: 2s}, restart_policy: {condition: none}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
expect:
  - {service: www, running: 2.., from: steady}
  - {service: www, update: paused, from: update + 10s, until: update + 40s}
  - {service: www, image: app:2}
  - {convergence: waived}
