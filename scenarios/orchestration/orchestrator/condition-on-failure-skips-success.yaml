# Rule:   With the condition `on-failure`, a task that fails is replaced, and one that exits with code 0 is not.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, restart_policy: {condition: on-failure}}}
timeline:
  - {at: steady + 1s, kill: [www.1, www.2]}
  - {at: steady + 1s, exit: www.3}
expect:
  - {service: www, started: 5}
  - {service: www, running: 2}
