# Rule:   A global task that its policy does not restart is not replaced when its node or the service's labels change.
# Source: SwarmKit manager/orchestrator/restart/restart.go, UpdatableTasksInSlot
checks: all
pins: [refusal]
cluster: {managers: 1, workers: 1}
services:
  agent: {image: app:1, deploy: {mode: global, restart_policy: {condition: none}}}
timeline:
  - {at: steady + 1s, kill: agent.w1}
  - {at: kill + 3s, label: w1, labels: {rack: a}}
  - {at: kill + 6s, update: agent, deploy: {labels: {tier: back}}}
expect:
  - {service: agent, started: 2}
  - {service: agent, running: 1}
