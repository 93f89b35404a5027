# Rule:   The tasks of a node that gossip declares dead are removed from the load balancers of the other nodes.
# Source: Docker daemon/libnetwork/networkdb/nodemgmt.go, changeNodeState
checks: all
cluster: {managers: 1, workers: 2}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}}
timeline:
  - {at: steady + 2s, crash: w2, for: 15s}
  - {at: crash + 10s, request: www, to: [m1, w1], rate: 10/s, for: 2s}
expect:
  - {node: w2, gossip: dead, at: request}
  - {service: www, lost: 0, nothing_happens: true}
