# Rule:   New replicas take the lowest slot numbers that are free.
# Source: SwarmKit manager/orchestrator/replicated/services.go
checks: all
cluster: {managers: 1, workers: 1}
services:
  web: {image: app:1, deploy: {replicas: 3}, x-sim: {starts_on: [m1, m1, w1]}}
timeline:
  - {at: steady + 1s, scale: web, replicas: 2, name: shrink}
  - {at: shrink + 5s, scale: web, replicas: 4, name: grow}
  - {at: grow + 8s, kill: [web.1, web.2, web.3, web.4]}
expect:
  - {service: web, running: 0, reached_within: 1s, after: kill}
  - {service: web, running: 4}
