# Rule:   An isolated node probes more slowly, and a suspicion that nobody confirms lasts six times as long.
# Source: memberlist state.go, probeNode and suspectNode; memberlist suspicion.go, newSuspicion
checks: all
cluster: {managers: 1, workers: 3}
timeline:
  - {at: 5s, partition: w3, for: 70s}
  - {at: partition, when: {node: [m1, w1, w2], gossip: suspect, seen_by: w3}, label: w3, labels: {suspects: all}}
expect:
  - {node: w3, labels: {suspects: all}, within: 6s..30s, after: partition}
  - {node: [m1, w1, w2], gossip: alive, seen_by: w3, until: partition + 24s}
  - {node: [m1, w1, w2], gossip: dead, seen_by: w3, at: partition + 60s}
  - {node: w3, gossip: dead, at: partition + 15s}
