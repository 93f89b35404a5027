# Rule:   A task that waits for a node is not history, so even a limit of zero does not delete it.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick and taskWillNeverRun
checks: all
cluster: {managers: 1, swarm: {task_history_limit: 0}}
services:
  www: {image: app:1, deploy: {placement: {constraints: [node.labels.disk == ssd]}}}
timeline:
  - {at: 10s, label: m1, labels: {disk: ssd}}
expect:
  - {service: www, pending: 1, error: no suitable node, from: 1s, until: label}
  - {service: www, running: 1}
