# Rule:   A node that registers late with a new leader, but within its longer grace period, keeps its tasks.
# Source: SwarmKit manager/dispatcher/nodes.go, AddUnknown and Add
checks: all
pins: [grace, unknown_period]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, freeze: w1}
  - {at: freeze, crash: m1, for: 2s}
  - {at: crash, when: {node: w1, state: unknown}, wait: 18s, recover: w1}
expect:
  - {node: w1, state: ready, from: recover + 10s, until: recover + 70s}
  - {service: www, running: 1, from: steady}
  - {service: www, started: 1}
