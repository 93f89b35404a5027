# Rule:   A task that is asked to stop no longer waits for its image or its first health check.
# Source: SwarmKit agent/task.go, run
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, x-sim: {pull: 30s}}
  api: {image: app:2, x-sim: {health: 20s}}
timeline:
  - {at: 5s, scale: www, replicas: 0}
  - {at: 5s, remove: api}
expect:
  - {service: www, state: preparing, tasks: 1, at: 4s}
  - {service: www, state: preparing, tasks: 0, within: 2s, after: scale}
  - {service: api, running: 0, within: 3s, after: remove}
  - {service: www, running: 0, at: 40s}
  - {service: www, started: 0}
  - {event: TaskChanged, service: api, was: STARTING, now: SHUTDOWN}
