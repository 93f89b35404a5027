# Rule:   Nodes are told when the managers change, so they stay connected when all those that they first knew are gone.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Run and Session
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 5s, join: m2, as: manager}
  - {at: 20s, demote: m1}
  - {at: 60s, crash: m1}
expect:
  - {leader: m2}
  - {node: w1, state: ready, from: 100s, until: 180s}
