# Rule:   A replacement waits for at most one minute for the old task to stop.
# Source: SwarmKit manager/orchestrator/restart/restart.go, DelayStart
checks: all
cluster: {managers: 1, workers: 1}
services:
  db: {image: app:1, stop_grace_period: 90s, x-sim: {starts_on: w1, stop: never}}
timeline:
  - {at: steady + 1s, drain: w1}
expect:
  - {service: db, running: 1, nodes: m1, within: 59s..66s, after: drain}
