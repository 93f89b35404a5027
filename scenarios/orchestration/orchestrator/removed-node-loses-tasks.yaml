# Rule:   The replicas of a removed node are orphaned and replaced, and its global tasks are deleted.
# Source: SwarmKit manager/controlapi/node.go, orphanNodeTasks and manager/orchestrator/global/global.go, Run
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
  agent: {image: app:1, deploy: {mode: global}}
timeline:
  - {at: steady + 1s, crash: w1}
  - {at: crash + 1s, remove_node: w1, force: true}
  - {at: crash + 5s, update: agent, deploy: {labels: {tier: back}}}
expect:
  - {service: www, running: 1, nodes: m1}
  - {service: www, state: orphaned, tasks: 1}
  - {service: agent, state: orphaned, tasks: 0}
  - {service: agent, pending: 0}
