# Rule:   A task whose node meets the new constraints is still replaced if something else has changed too.
# Source: SwarmKit manager/orchestrator/task.go, IsTaskDirtyPlacementConstraintsOnly
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, update: www, image: app:2, deploy: {placement: {constraints: [node.role == manager]}}}
expect:
  - {service: www, started: 2}
  - {service: www, update: completed}
