# Rule:   A failure of the last new task still pauses the update, if it comes within `monitor`.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {monitor: 20s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 17s, kill: www.1}
expect:
  - {service: www, update: paused, within: 2s, after: kill}
  - {service: www, update: paused, at: update + 40s}
