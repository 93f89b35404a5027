# Rule:   Nodes compare their endpoints every 30 s, so a node also learns of the changes whose gossip it has missed.
# Source: Docker daemon/libnetwork/networkdb/cluster.go, bulkSyncTables
checks: all
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}, w2: {availability: drain}}}
services:
  www: {image: app:1, ports: ["8080:80"], deploy: {mode: global}}
timeline:
  - {at: 7s, partition: m1, port: 7946/udp, for: 12s}
  - {at: 8s, activate: w2}
  - {at: 8s, drain: w1}
  - {at: 32s, request: www, to: m1, rate: 5/s, for: 2s}
expect:
  - {service: www, running: 0, nodes: w1, at: 15s}
  - {service: www, lost: 0, nothing_happens: true}
