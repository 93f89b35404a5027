# Rule:   A task that was scaled away stays in the store, with its reservation, until its container has stopped.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, Run
checks: all
cluster: {managers: 1, defaults: {cpus: 1}}
services:
  old: {image: app:1, stop_grace_period: 20s, deploy: {resources: {reservations: {cpus: "1"}}}, x-sim: {stop: 15s}}
  new: {image: app:1, deploy: {resources: {reservations: {cpus: "1"}}}}
timeline:
  - {at: steady + 1s, scale: old, replicas: 0}
  - {at: scale + 1s, create: new}
expect:
  - {service: old, state: running, tasks: 1, at: scale + 12s}
  - {service: new, running: 1, within: 15s..25s, after: scale}
