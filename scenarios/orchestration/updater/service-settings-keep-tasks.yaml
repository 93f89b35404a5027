# Rule:   A change to the service's labels, its update and rollback settings or its number of replicas replaces no task.
# Source: SwarmKit manager/orchestrator/task.go, IsTaskDirty
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2}}
timeline:
  - {at: 10s, update: www, deploy: {labels: {tier: front}}}
  - {at: 15s, update: www, deploy: {update_config: {parallelism: 2}, rollback_config: {parallelism: 2}}}
  - {at: 20s, scale: www, replicas: 3}
expect:
  - {service: www, started: 3}
  - {service: www, running: 2.., from: steady}
  - {service: www, update: none, from: steady}
