# Rule:   Each heartbeat restarts a node's grace period, so short silences never add up to DOWN.
# Source: SwarmKit manager/dispatcher/nodes.go, Heartbeat
checks: all
pins: [grace]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1}
timeline:
  - {at: steady + 1s, freeze: w1, for: 6s, times: 6, every: 13s}
expect:
  - {node: w1, state: ready, from: 0s}
  - {service: www, started: 1}
