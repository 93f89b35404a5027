# Rule:   A move away from a drained node uses up an attempt, as a failure does.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart and RecordRestartHistory
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {max_attempts: 1}}, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, drain: w1}
  - {when: {service: www, running: 1, nodes: m1}, wait: 1s, kill: www.1}
expect:
  - {service: www, started: 2}
  - {service: www, running: 0}
