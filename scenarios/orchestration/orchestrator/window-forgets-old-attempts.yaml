# Rule:   Restarts that are older than the `window` do not count for `max_attempts`.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal, delay_of, handle]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {max_attempts: 1, window: 10s, delay: 1s}}}
timeline:
  - {at: steady + 1s, kill: www.1, times: 3, every: 14s}
expect:
  - {service: www, started: 4}
  - {service: www, running: 1}
