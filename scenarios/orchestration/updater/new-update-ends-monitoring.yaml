# Rule:   A new update begins at once, even if the previous one is still monitoring its last task.
# Source: SwarmKit manager/orchestrator/update/updater.go, Update and Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {monitor: 40s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first + 10s, update: www, image: app:3, name: second}
expect:
  - {service: www, update: updating, at: first + 9s}
  - {service: www, started: 1, from: second, until: second + 8s}
  - {service: www, update: completed}
