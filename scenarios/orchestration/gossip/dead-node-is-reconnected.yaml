# Rule:   Nodes that have declared each other dead keep trying to reconnect, and then exchange their endpoints again.
# Source: Docker daemon/libnetwork/networkdb/cluster.go, reconnectNode
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}}
timeline:
  - {at: steady + 2s, partition: w1, port: 7946, for: 45s}
expect:
  - {node: [m1, w1], gossip: dead, at: partition + 44s}
  - {service: www, serving: 0, at: partition + 44s}
  - {node: [m1, w1], gossip: alive, within: 3s, after: partition.end}
  - {service: www, serving: 2, within: 4s, after: partition.end}
