# Rule:   A replacement is created at once, so that its node prepares it while the restart delay passes.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart
checks: all
pins: [delay_of]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 15s}}}
timeline:
  - {at: steady + 1s, kill: www.1}
expect:
  - {service: www, state: ready, tasks: 1, from: kill + 5s, until: kill + 14s}
  - {service: www, running: 1}
