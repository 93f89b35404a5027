# Rule:   With `order: start-first`, the old task keeps running if the new one fails to start.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {update_config: {order: start-first}, restart_policy: {condition: none}}}
timeline:
  - {at: steady + 1s, update: web, image: app:2, x-sim: {fail: start}}
expect:
  - {service: web, running: 1, from: steady}
  - {service: web, update: paused}
  - {convergence: waived}
