# Rule:   A task that leaves a drained node is replaced without the restart delay.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 30s}}, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, drain: w1}
expect:
  - {service: www, running: 1, nodes: m1, within: 10s, after: drain}
