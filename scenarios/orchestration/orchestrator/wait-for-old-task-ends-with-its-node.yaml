# Rule:   A replacement stops waiting for the old task when that task's node goes down.
# Source: SwarmKit manager/orchestrator/restart/restart.go, DelayStart
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1}
services:
  db: {image: app:1, stop_grace_period: 90s, x-sim: {starts_on: w1, stop: never}}
timeline:
  - {at: steady + 1s, drain: w1}
  - {at: drain + 2s, crash: w1}
expect:
  - {service: db, running: 1, nodes: m1, within: 8s..30s, after: crash}
