# Rule:   A change to the published ports replaces the tasks, although the task's spec is the same.
# Source: SwarmKit manager/orchestrator/task.go, IsTaskDirty
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, ports: ["80:80"]}
timeline:
  - {at: steady + 1s, update: www, ports: ["81:81"]}
expect:
  - {service: www, started: 2}
  - {service: www, update: completed}
