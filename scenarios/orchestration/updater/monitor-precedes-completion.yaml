# Rule:   An update is completed one `monitor` period after its last task runs.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and completeUpdate
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {monitor: 20s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, update: completed, within: 20s..28s, after: update}
