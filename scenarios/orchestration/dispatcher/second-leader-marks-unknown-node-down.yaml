# Rule:   A node that is still UNKNOWN from one change of leader is marked DOWN by the next leader, and its tasks move.
# Source: SwarmKit manager/dispatcher/dispatcher.go, markNodesUnknown
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, x-sim: {starts_on: w1}}
timeline:
  - {at: steady + 1s, crash: w1, name: lost}
  - {at: lost, crash: m1, for: 2s, name: first}
  - {at: first, when: {node: w1, state: unknown}, wait: 1s, crash: m1, for: 2s, name: second}
expect:
  - {node: w1, state: down}
  - {service: www, running: 1, nodes: m1}
