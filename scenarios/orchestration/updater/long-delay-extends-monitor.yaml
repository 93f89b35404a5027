# Rule:   If `delay` is at least as long as `monitor`, the last task is followed by the delay, and is then watched for a
#         second longer than the delay.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run
checks: all
pins: [delay_after]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {update_config: {delay: 20s, monitor: 5s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
  api: {image: app:1, deploy: {update_config: {delay: 20s, monitor: 5s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
  db: {image: app:1, deploy: {update_config: {delay: 20s, monitor: 20s}}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: good}
  - {at: good, update: api, image: app:3}
  - {at: good, update: db, image: app:4}
  - {at: good, when: {event: TaskChanged, service: db, was: STARTING, now: RUNNING}, name: replaced}
  - {at: good + 12s, kill: api.1}
expect:
  - {service: www, update: completed, within: 38s..50s, after: good}
  - {service: api, update: paused}
  - {service: db, update: completed, within: 40500ms..42s, after: replaced}
