# Rule:   A failure of the last new task still pauses the update, if it comes within `monitor`.
# Source: SwarmKit manager/orchestrator/update/updater.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {update_config: {monitor: 20s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: web, image: app:2}
  - {at: update + 17s, kill: web.1}
expect:
  - {service: web, update: paused, within: 2s, after: kill}
  - {service: web, update: paused, at: update + 40s}
