# Rule:   A task that an update shuts down during its restart delay stays shut down when the delay ends.
# Source: SwarmKit manager/orchestrator/restart/restart.go, StartNow
checks: all
pins: [delay_of]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 30s}}}
timeline:
  - {at: steady + 1s, kill: www}
  - {at: kill + 5s, update: www, image: app:2}
expect:
  - {service: www, running: 1, from: update + 15s, until: kill + 90s}
  - {service: www, started: 2}
  - {service: www, state: shutdown, tasks: 1}
