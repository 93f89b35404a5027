# Rule:   A node that answers no probe is suspected, and is dead 4 s later if two other nodes confirm the suspicion.
# Source: memberlist state.go, suspectNode
checks: all
cluster: {managers: 1, workers: 3}
timeline:
  - {at: 5s, crash: w3}
  - {name: suspected, at: crash, when: {node: w3, gossip: suspect}, label: m1, labels: {w3: suspect}}
expect:
  - {node: w3, gossip: suspect, reached_within: 500ms..5s, after: crash}
  - {node: w3, gossip: alive, until: suspected + 3900ms}
  - {node: w3, gossip: dead, within: 3900ms..8s, after: suspected}
  - {node: [m1, w1, w2], gossip: alive, until: crash + 20s}
