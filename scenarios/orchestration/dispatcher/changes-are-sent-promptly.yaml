# Rule:   A node learns within a moment that a task was assigned to it or should stop, without waiting for a heartbeat.
# Source: SwarmKit manager/dispatcher/assignments.go
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, swarm: {dispatcher_heartbeat: 30s}}
services:
  web: {image: app:1, x-sim: {pull: 0s, start: 100ms, stop: 100ms}}
timeline:
  - {at: 5s, create: web}
  - {at: 10s, remove: web}
expect:
  - {service: web, running: 1, within: 3s, after: create}
  - {service: web, running: 0, within: 3s, after: remove}
