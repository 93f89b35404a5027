# Rule:   New replicas take the lowest slot numbers that are free.
# Source: SwarmKit manager/orchestrator/replicated/services.go, addTasks
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3}, x-sim: {starts_on: [m1, m1, w1]}}
timeline:
  - {at: steady + 1s, scale: www, replicas: 2, name: shrink}
  - {at: shrink + 5s, scale: www, replicas: 4, name: grow}
  - {at: grow + 8s, kill: [www.1, www.2, www.3, www.4]}
expect:
  - {service: www, running: 0, reached_within: 1s, after: kill}
  - {service: www, running: 4}
