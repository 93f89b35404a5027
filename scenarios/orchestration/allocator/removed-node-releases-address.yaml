# Rule:   The address of a node that is removed from the swarm can be used again.
# Source: SwarmKit manager/allocator/network.go, doNodeAlloc and deallocateNode
checks: all
cluster: {managers: 1, workers: 1}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: two nodes and three tasks
services:
  agent: {image: app, networks: [net], deploy: {mode: global, endpoint_mode: dnsrr}}
  www:
    image: app
    networks: [net]
    deploy: {replicas: 3, endpoint_mode: dnsrr, placement: {constraints: [node.hostname == m1]}}
timeline:
  - {at: 5s, create: www}
  - {at: 10s, remove_node: w1, force: true}
expect:
  - {service: www, tasks: 2, state: new, from: 6s, until: remove_node}
  - {service: www, running: 3}
