# Rule:   A change to only the placement replaces just the tasks whose nodes do not meet the new constraints.
# Source: SwarmKit manager/orchestrator/task.go, IsTaskDirty and nodeMatches
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}}
timeline:
  - {at: steady + 1s, update: www, deploy: {placement: {constraints: [node.role == worker], max_replicas_per_node: 2}}}
expect:
  - {service: www, running: 1.., nodes: w1, from: steady}
  - {service: www, running: 2, nodes: w1}
  - {service: www, started: 3}
