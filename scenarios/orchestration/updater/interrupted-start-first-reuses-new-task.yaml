# Rule:   If a slot has both an old task and an up-to-date one, the update keeps the latter and stops the former.
# Source: SwarmKit manager/orchestrator/update/updater.go, worker and useExistingTask
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {order: start-first}}, x-sim: {pull: 0s, start: 10s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first + 4s, update: www, deploy: {labels: {tier: front}}}
expect:
  - {service: www, started: 2}
  - {service: www, state: shutdown, tasks: 1}
  - {service: www, running: 1}
  - {service: www, update: completed}
