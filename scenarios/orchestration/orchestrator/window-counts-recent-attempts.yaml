# Rule:   A slot is given up when it has had `max_attempts` restarts within the `window`.
# Source: SwarmKit manager/orchestrator/restart/restart.go, shouldRestart
checks: all
pins: [refusal, delay_of, handle]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {max_attempts: 2, window: 20s, delay: 1s}}}
timeline:
  - {at: steady + 1s, kill: www.1, name: early}
  - {at: early + 30s, kill: www.1, times: 3, every: 7s, name: burst}
expect:
  - {service: www, started: 4}
  - {service: www, running: 0}
