# Rule:   A node learns within a moment that a task was assigned to it or should stop, without waiting for a heartbeat.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Assignments
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, swarm: {dispatcher_heartbeat: 30s}}
services:
  www: {image: app:1, x-sim: {pull: 0s, start: 100ms, stop: 100ms}}
timeline:
  - {at: 5s, create: www}
  - {at: 10s, remove: www}
expect:
  - {service: www, running: 1, within: 3s, after: create}
  - {service: www, running: 0, within: 3s, after: remove}
