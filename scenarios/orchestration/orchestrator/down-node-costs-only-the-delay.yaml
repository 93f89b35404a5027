# Rule:   The replacement of a task on a down node waits for the restart delay, but not for the old task.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart
checks: all
pins: [grace, delay_of]
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 20s}}, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, crash: w1}
expect:
  - {service: www, running: 1, nodes: m1, within: 28s..45s, after: crash}
