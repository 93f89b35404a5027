# Rule:   Each forced update replaces all tasks, although nothing else has changed.
# Source: SwarmKit manager/orchestrator/task.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 2, update_config: {parallelism: 0}}}
timeline:
  - {at: steady + 1s, update: web, force: true, times: 2, every: 20s}
expect:
  - {service: web, started: 6}
  - {service: web, update: completed}
