# Rule:   A replacement waits at least for the `delay` of its restart policy, however long that is.
# Source: SwarmKit manager/orchestrator/restart/restart.go, Restart
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {delay: 10m}}}
timeline:
  - {at: steady + 1s, kill: www.1}
expect:
  - {service: www, running: 0, from: kill + 1s, until: kill + 10m}
  - {service: www, running: 1}
