# Rule:   The failure of a task that a canceled update created does not count against the next update.
# Source: SwarmKit manager/orchestrator/update/updater.go, Update and Run
checks: all
cluster: {managers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 2, update_config: {delay: 20s, monitor: 1m}}
    x-sim: {pull: 0s, start: 10s, stop: 1s}
timeline:
  - {at: steady + 1s, update: www, image: app:2, name: first}
  - {at: first + 15s, update: www, deploy: {labels: {tier: front}}, name: second}
  - {at: second + 5s, kill: www}
expect:
  - {service: www, update: updating, at: kill + 2s}
  - {service: www, update: completed}
  - {service: www, running: 2}
