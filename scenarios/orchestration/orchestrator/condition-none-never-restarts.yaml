# Rule:   With the condition `none`, no task is replaced, whether it fails, succeeds or has its node drained.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1}
services:
  www:
    image: app:1
    deploy: {replicas: 3, restart_policy: {condition: none}}
    x-sim: {starts_on: [m1, m1, w1]}
timeline:
  - {at: steady + 1s, kill: www.1}
  - {at: steady + 1s, exit: www.2}
  - {at: steady + 5s, drain: w1}
expect:
  - {service: www, started: 3}
  - {service: www, running: 0}
