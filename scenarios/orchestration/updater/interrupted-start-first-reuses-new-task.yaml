# Rule:   If a slot has both an old task and an up-to-date one, the update keeps the latter and stops the former.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {update_config: {order: start-first}}, x-sim: {pull: 0s, start: 10s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2, name: first}
  - {at: first + 4s, update: web, deploy: {labels: {tier: front}}}
expect:
  - {service: web, started: 2}
  - {service: web, state: shutdown, tasks: 1}
  - {service: web, running: 1}
  - {service: web, update: completed}
