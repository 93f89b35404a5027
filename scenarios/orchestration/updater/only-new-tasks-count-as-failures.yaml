# Rule:   The failure of a task that the update did not create does not count against the update, and the update
#         leaves its up-to-date replacement alone.
# Source: SwarmKit manager/orchestrator/update/updater.go, Run and removeOldTasks
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3}, x-sim: {pull: 0s, start: 10s, stop: 1s}}
timeline:
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 5s, kill: www}
expect:
  - {service: www, update: updating, at: kill + 2s}
  - {service: www, update: completed}
  - {service: www, running: 3}
  - {service: www, started: 6}
