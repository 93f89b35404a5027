# Rule:   A slot whose task is not restarted still counts as a replica, so scaling up does not fill it again.
# Source: SwarmKit manager/orchestrator/restart/restart.go, UpdatableTasksInSlot
checks: all
pins: [refusal]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 2, restart_policy: {condition: none}}}
timeline:
  - {at: steady + 1s, kill: www.1}
  - {at: kill + 5s, scale: www, replicas: 3}
expect:
  - {service: www, started: 3}
  - {service: www, running: 2}
