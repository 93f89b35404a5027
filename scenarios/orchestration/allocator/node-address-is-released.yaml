# Rule:   A node gives up its address on a network when its last task there has ended, and not before.
# Source: SwarmKit manager/allocator/network.go, getNodeNetworks and allocateNode
checks: all
cluster: {managers: 1, workers: 1}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: two nodes and three tasks
services:
  old:
    image: app
    networks: [net]
    deploy: {replicas: 2, endpoint_mode: dnsrr, placement: {constraints: [node.hostname == w1]}}
  new: {image: app, networks: [net], deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.hostname == m1]}}}
timeline:
  - {at: 5s, scale: new, replicas: 4}
  - {at: 10s, scale: old, replicas: 1}
  - {at: 20s, scale: old, replicas: 0}
expect:
  - {service: new, running: 2, at: 19s}
  - {service: new, running: 4}
