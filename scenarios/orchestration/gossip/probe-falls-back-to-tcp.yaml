# Rule:   A probe also tries TCP, so a node whose datagrams are blocked stays alive.
# Source: memberlist state.go, probeNode
checks: all
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 5s, partition: w1, port: 7946/udp, for: 15s}
expect:
  - {node: [m1, w1], gossip: alive, until: partition.end + 5s, nothing_happens: true}
