# Rule:   After a crash, a node resumes its saved tasks even without a manager, and reruns no container.
# Source: SwarmKit agent/worker.go, Init
checks: all
cluster:
  managers: 1
  workers: 1
  nodes: {m1: {availability: drain}}
  engine_start: 1s
  swarm: {dispatcher_heartbeat: 30s}
services:
  old: {image: app:1}
  new: {image: app:2, x-sim: {pull: 10s}}
timeline:
  - {at: 7s, partition: w1, for: 20s}
  - {at: 8s, crash: w1, for: 1s}
expect:
  - {service: new, running: 1, at: 26s}
  - {service: new, started: 1, until: 27s}
  - {service: old, running: 0, from: 9s, until: 27s}
  - {service: old, state: failed, tasks: 1}
  - {service: old, started: 2}
