# Rule:   A node saves that a task has ended, so it does not try the task again after a crash, even without a manager.
# Source: SwarmKit agent/worker.go, Init and updateTaskStatus
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}, engine_start: 1s}
services:
  www: {image: app:1}
timeline:
  - {at: 0s, fail_tasks: w1, for: 6s}
  - {at: 1s, stop_engine: m1, for: 20s, name: outage}
  - {at: 7s, crash: w1, for: 1s}
expect:
  - {service: www, started: 0, until: outage.end}
  - {service: www, state: failed, tasks: 1}
  - {service: www, running: 1}
