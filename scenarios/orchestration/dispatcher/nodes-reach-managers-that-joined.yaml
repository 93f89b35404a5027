# Rule:   Nodes are told of a new manager at once, so they find it even if the only one that they first knew crashes.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Run and Session
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 1s, join: m2, as: manager}
  - {at: 3s, join: m3, as: manager}
  - {at: 10s, crash: m1}
expect:
  - {event: NodeRegistered, node: w1, from: crash, until: crash + 90s}
  - {node: w1, state: ready}
