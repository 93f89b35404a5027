# Rule:   A node that joins or changes gets an address on the current ingress network.
# Source: SwarmKit manager/allocator/network.go, doNodeAlloc and getNodeNetworks
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: www, ports: ["8080:80"], deploy: {placement: {constraints: [node.hostname == m1]}}}
timeline:
  - {at: 1s, remove: www}
  - {at: 8s, remove_network: ingress}
  - {at: 9s, create_network: ingress}
  - {at: 10s, create: www}
  - {at: 11s, join: w2}
  - {at: 12s, label: w1, labels: {zone: a}}
  - {at: 30s, request: www, to: [m1, w1, w2], rate: 3/s, for: 2s}
expect:
  - {service: www, serving: 1..}
  - {service: www, lost: 0, nothing_happens: true}
