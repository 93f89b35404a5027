# Rule:   A node that gets no answer asks others to probe for it, so one broken link causes no suspicion.
# Source: memberlist state.go, probeNode
checks: all
cluster: {managers: 1, workers: 2}
timeline:
  - {at: 5s, partition: w1, peers: w2, for: 15s}
  - {at: 5s, when: {event: ProbeRescued, node: w1, peer: w2, helper: m1}, label: w2, labels: {reached: indirectly}}
expect:
  - {node: w2, labels: {reached: indirectly}, within: 5s, after: partition}
  - {node: [w1, w2], gossip: alive, until: partition.end + 5s, nothing_happens: true}
