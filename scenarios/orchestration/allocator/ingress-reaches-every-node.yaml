# Rule:   A node that joins or changes gets an address on the current ingress network.
# Source: SwarmKit manager/allocator/network.go
checks: all
cluster: {managers: 1, workers: 1}
services:
  web: {image: web, ports: ["8080:80"], deploy: {placement: {constraints: [node.hostname == m1]}}}
timeline:
  - {at: 1s, remove: web}
  - {at: 8s, remove_network: ingress}
  - {at: 9s, create_network: ingress}
  - {at: 10s, create: web}
  - {at: 11s, join: w2}
  - {at: 12s, label: w1, labels: {zone: a}}
  - {at: 30s, request: web, to: [m1, w1, w2], rate: 3/s, for: 2s}
expect:
  - {service: web, serving: 1}
  - {service: web, lost: 0, nothing_happens: true}
