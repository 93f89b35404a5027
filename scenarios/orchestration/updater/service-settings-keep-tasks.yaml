# Rule:   A change to the service's labels, its update and rollback settings or its number of replicas replaces no task.
# Source: SwarmKit manager/orchestrator/task.go
checks: all
cluster: {managers: 1}
services:
  web: {image: app:1, deploy: {replicas: 2}}
timeline:
  - {at: 10s, update: web, deploy: {labels: {tier: front}}}
  - {at: 15s, update: web, deploy: {update_config: {parallelism: 2}, rollback_config: {parallelism: 2}}}
  - {at: 20s, scale: web, replicas: 3}
expect:
  - {service: web, started: 3}
  - {service: web, running: 2.., from: steady}
  - {service: web, update: none, from: steady}
