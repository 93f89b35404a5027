# Rule:   Each forced update replaces all tasks, although nothing else has changed.
# Source: SwarmKit manager/orchestrator/task.go, IsTaskDirty
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2, update_config: {parallelism: 0}}}
timeline:
  - {at: steady + 1s, update: www, force: true, times: 2, every: 20s}
expect:
  - {service: www, started: 6}
  - {service: www, update: completed}
