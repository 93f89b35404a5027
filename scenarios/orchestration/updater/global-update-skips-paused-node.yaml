# Rule:   An update of a global service leaves the task on a paused node alone, and replaces it when the node is active
#         again.
# Source: SwarmKit manager/orchestrator/global/global.go, reconcileServices and reconcileOneNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, deploy: {mode: global}, x-sim: {pull: 0s, start: 1s, stop: 1s}}
timeline:
  - {at: steady, pause: w1}
  - {at: steady + 1s, update: www, image: app:2}
  - {at: update + 20s, activate: w1}
expect:
  - {service: www, running: 1, nodes: w1, from: steady, until: activate}
  - {service: www, started: 1, from: update, until: activate}
  - {service: www, started: 4}
