# Rule:   If the entries of a failed node are kept, its tasks get traffic again as soon as gossip finds it alive.
# Source: Docker daemon/libnetwork/networkdb/nodemgmt.go, changeNodeState, with moby#53142
checks: all
cluster: {managers: 1, workers: 1, failed_node_entries: keep}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}}
timeline:
  - {at: steady + 2s, partition: w1, port: 7946, for: 45s}
expect:
  - {node: [m1, w1], gossip: dead, at: partition + 44s}
  - {service: www, serving: 0, at: partition + 44s}
  - {service: www, serving: 2, within: 4s, after: partition.end}
