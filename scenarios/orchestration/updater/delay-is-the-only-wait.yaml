# Rule:   An update goes on as soon as `delay` is over, and waits for neither `monitor` nor the restart delay between
#         batches.
# Source: SwarmKit manager/orchestrator/update/updater.go, worker and updateTask
checks: all
pins: [delay_after]
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 3, update_config: {delay: 10s, monitor: 40s}, restart_policy: {delay: 30s}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
expect:
  - {service: www, started: 1, from: update, until: update + 6s}
  - {service: www, started: 3, from: update, until: update + 33s}
