# Rule:   A task that was assigned to a silent node may be running, so neither scaling nor the history limit deletes it.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, Run and taskWillNeverRun
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, swarm: {task_history_limit: 1}}
services:
  scaled: {image: app:1, deploy: {placement: {constraints: [node.role == worker]}}}
  moved: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: 5s, partition: w1, for: 10s}
  - {at: 6s, create: scaled}
  - {at: 6s, create: moved}
  - {at: 8s, scale: scaled, replicas: 0}
  - {at: 9s, drain: w1}
expect:
  - {service: scaled, state: assigned, tasks: 1, from: scale, until: partition.end}
  - {service: moved, state: assigned, tasks: 1, from: drain + 3s, until: partition.end}
  - {service: scaled, state: assigned, tasks: 0}
  - {service: moved, running: 1, nodes: m1}
