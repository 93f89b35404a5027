# Rule:   A node that joins gets the members and the endpoints from its peers, and can route requests at once.
# Source: Docker daemon/libnetwork/networkdb/networkdb.go, JoinNetwork
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}}
timeline:
  - {at: steady + 2s, join: w2, availability: drain}
  - {at: join.end + 3s, request: www, to: w2, rate: 5/s, for: 2s}
expect:
  - {node: [m1, w1, w2], gossip: alive, at: join.end + 3s}
  - {service: www, lost: 0, nothing_happens: true}
