# Rule:   With `order: start-first`, the old task keeps running if the new one fails to start.
# Source: SwarmKit manager/orchestrator/update/updater.go, updateTask
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {order: start-first}, restart_policy: {condition: none}}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: start}}
expect:
  - {service: www, running: 1, from: steady}
  - {service: www, update: paused}
  - {convergence: waived}
