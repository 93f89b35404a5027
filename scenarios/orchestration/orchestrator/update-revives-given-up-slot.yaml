# Rule:   A new task spec replaces even a task that its policy did not restart.
# Source: SwarmKit manager/orchestrator/restart/restart.go, UpdatableTasksInSlot
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {restart_policy: {condition: none}}}
timeline:
  - {at: steady + 1s, kill: www.1}
  - {at: kill + 5s, update: www, image: app:2}
expect:
  - {service: www, running: 0, at: kill + 4s}
  - {service: www, running: 1}
