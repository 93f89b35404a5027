# Rule:   The heartbeats of a DOWN node are rejected, so that it registers again and stops the tasks that were moved.
# Source: SwarmKit manager/dispatcher/dispatcher.go
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, freeze: w1, for: 140s}
expect:
  - {node: w1, state: down, at: freeze + 139s}
  - {service: www, running: 2, at: freeze + 139s}
  - {node: w1, state: ready, within: 20s, after: freeze.end}
  - {service: www, running: 0, nodes: w1}
