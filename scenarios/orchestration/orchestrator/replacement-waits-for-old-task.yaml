# Rule:   A replacement starts only when the task that it replaces has stopped.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart and DelayStart
checks: all
cluster: {managers: 1, workers: 1}
services:
  db: {image: app:1, stop_grace_period: 50s, x-sim: {starts_on: w1, stop: 40s}}
timeline:
  - {at: steady + 1s, drain: w1}
expect:
  - {service: db, running: ..1, from: steady}
  - {service: db, running: 1, nodes: m1, within: 40s..48s, after: drain}
