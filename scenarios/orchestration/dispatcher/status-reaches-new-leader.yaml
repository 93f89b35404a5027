# Rule:   A task that ends while there is no leader is reported to the next one, and is then replaced.
# Source: SwarmKit agent/reporter.go, run and manager/dispatcher/dispatcher.go, UpdateTaskStatus
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, crash: m1, for: 10s}
  - {at: crash + 2s, kill: www.1}
expect:
  - {service: www, state: failed, tasks: 1}
  - {service: www, started: 2}
  - {service: www, running: 1}
