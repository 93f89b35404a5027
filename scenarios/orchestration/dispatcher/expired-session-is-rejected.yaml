# Rule:   The heartbeats of a DOWN node are rejected, so that it registers again and stops the tasks that were moved.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodeNotReady and manager/dispatcher/nodes.go, GetWithSession
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, freeze: w1}
  - {when: {service: www, running: 2}, wait: 2m, recover: w1}
expect:
  - {node: w1, state: down, reached_within: 361s, after: freeze}
  - {node: w1, state: ready, within: 20s, after: recover}
  - {service: www, running: 0, nodes: w1}
