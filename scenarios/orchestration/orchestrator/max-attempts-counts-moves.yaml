# Rule:   A move away from a drained node uses up an attempt, as a failure does.
# Source: SwarmKit manager/orchestrator/restart/restart.go
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1}
services:
  web: {image: app:1, deploy: {restart_policy: {max_attempts: 1}}, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, drain: w1}
  - {when: {service: web, running: 1, nodes: m1}, wait: 1s, kill: web.1}
expect:
  - {service: web, started: 2}
  - {service: web, running: 0}
