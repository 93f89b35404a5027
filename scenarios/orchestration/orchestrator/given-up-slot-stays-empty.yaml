# Rule:   A slot whose task is not restarted still counts as a replica, so scaling up does not fill it again.
# Source: SwarmKit manager/orchestrator/restart/restart.go
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 2, restart_policy: {condition: none}}}
timeline:
  - {at: steady + 1s, kill: web.1}
  - {at: kill + 5s, scale: web, replicas: 3}
expect:
  - {service: web, started: 3}
  - {service: web, running: 2}
