# Rule:   A node that hears that it is suspected refutes that with a higher incarnation, and is not declared dead.
# Source: memberlist state.go, refute
checks: all
cluster: {managers: 1, workers: 2}
timeline:
  - {at: 5s, freeze: w2}
  - {at: freeze, when: {node: w2, gossip: suspect}, wait: 1s, recover: w2}
expect:
  - {node: w2, gossip: suspect, reached_within: 5s, after: freeze}
  - {node: [m1, w1, w2], gossip: alive, until: recover + 30s, nothing_happens: true}
