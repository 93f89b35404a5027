# Rule:   With `max_attempts: 0`, a task is replaced however often it fails.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {max_attempts: 0, delay: 1s}}}
timeline:
  - {at: steady + 1s, kill: www.1, times: 7, every: 7m}
expect:
  - {service: www, started: 8}
  - {service: www, running: 1}
