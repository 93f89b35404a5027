# Rule:   Each service has its own update, which neither waits for another service's nor counts its failures.
# Source: SwarmKit manager/orchestrator/update/updater.go, Update and Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {monitor: 30s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
  api: {image: app:1, deploy: {restart_policy: {condition: none}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first + 5s, update: api, image: app:3, x-sim: {fail: start}, name: second}
expect:
  - {service: api, update: paused, within: 10s, after: second}
  - {service: www, update: completed}
  - {service: api, running: 0}
