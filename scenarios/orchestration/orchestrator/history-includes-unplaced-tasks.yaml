# Rule:   A task that was shut down while it waited for room on its node is history, and is deleted beyond the limit.
# Source: SwarmKit manager/orchestrator/taskreaper/task_reaper.go, tick and taskWillNeverRun
checks: all
cluster: {managers: 1, defaults: {cpus: 2}, swarm: {task_history_limit: 1}}
services:
  agent: {image: app:1, deploy: {mode: global, resources: {reservations: {cpus: "3"}}}}
timeline:
  - {at: 5s, update: agent, deploy: {resources: {reservations: {cpus: "1"}}}}
expect:
  - {service: agent, state: pending, tasks: 1, at: 4s}
  - {service: agent, state: pending, tasks: 0}
  - {service: agent, running: 1}
