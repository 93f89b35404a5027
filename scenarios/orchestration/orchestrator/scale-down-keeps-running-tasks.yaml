# Rule:   Scaling down removes a replica that waits for its restart before one that runs.
# Source: SwarmKit manager/orchestrator/replicated/services.go
checks: all
pins: [delay_of, wrong-task-scaled-down]
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 3, restart_policy: {delay: 20s}}}
timeline:
  - {at: steady + 1s, kill: web.1}
  - {at: kill + 5s, scale: web, replicas: 2}
expect:
  - {service: web, running: 2, from: scale}
  - {service: web, started: 3}
