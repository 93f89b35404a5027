# Rule:   A task that ends while there is no leader is reported to the next one, and is then replaced.
# Source: SwarmKit manager/dispatcher/dispatcher.go
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  web: {image: app:1}
timeline:
  - {at: steady + 1s, crash: m1, for: 10s}
  - {at: crash + 2s, kill: web.1}
expect:
  - {service: web, state: failed, tasks: 1}
  - {service: web, started: 2}
  - {service: web, running: 1}
