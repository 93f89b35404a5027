# Rule:   Scaling down removes a replica that waits for its restart before one that runs, but the balance of the nodes
#         comes first.
# Source: SwarmKit manager/orchestrator/replicated/slot.go, slotsByRunningState.Less
checks: all
pins: [delay_of, wrong-task-scaled-down]
cluster: {managers: 1}
services:
  www: {image: app:1, deploy: {replicas: 3, restart_policy: {delay: 20s}}}
timeline:
  - {at: steady + 1s, kill: www.1}
  - {at: kill + 5s, scale: www, replicas: 2}
expect:
  - {service: www, running: 2, from: scale}
  - {service: www, started: 3}
