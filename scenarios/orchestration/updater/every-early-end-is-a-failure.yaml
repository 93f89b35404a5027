# Rule:   A new task counts as a failure if it is rejected, or even if it exits with code 0.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {condition: none}}}
  api: {image: app:1, deploy: {update_config: {monitor: 20s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, x-sim: {fail: pull}, name: first}
  - {at: first, update: api, image: app:3}
  - {at: first + 8s, exit: api.1}
expect:
  - {service: www, update: paused}
  - {service: api, update: paused}
  - {service: www, running: 0}
