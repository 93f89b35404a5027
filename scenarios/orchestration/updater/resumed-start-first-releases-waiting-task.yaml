# Rule:   If a slot has an old task and an up-to-date one that waits for its restart delay, the next update stops the
#         former and starts the latter at once.
# Source: SwarmKit manager/orchestrator/update/updater.go, worker and useExistingTask
checks: all
pins: [delay_of]
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {update_config: {order: start-first}, restart_policy: {delay: 1m}}
    x-sim: {pull: 0s, start: 1s, stop: 1s}
timeline:
  - {at: steady, fail_tasks: m1, for: 5s}
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first + 10s, update: www, deploy: {labels: {try: again}}, name: second}
expect:
  - {service: www, update: paused, at: first + 9s}
  - {event: TaskChanged, service: www, action: CREATE, count: 0, from: second}
  - {service: www, started: 1, from: second, until: second + 8s}
  - {service: www, running: 1}
  - {service: www, update: completed}
