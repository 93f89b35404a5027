# Rule:   A new leader knows the addresses of services, nodes and live tasks, and gives a waiting task the next one that
#         is released.
# Source: SwarmKit manager/allocator/network.go, doNetworkInit and doNetworkAlloc
checks: all
pins: [handle]
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: a node, a service and three tasks
services:
  old: {image: app, networks: [net], deploy: {replicas: 3}}
  new: {image: app, networks: [net], deploy: {replicas: 2, endpoint_mode: dnsrr}}
timeline:
  - {at: 5s, create: new}
  - {at: 15s, stop_engine: m1, for: 1s}
  - {at: 45s, scale: old, replicas: 2}
expect:
  - {service: new, tasks: 2, state: new, from: 6s, until: scale}
  - {service: new, running: 1}
  - {service: old, running: 2}
  - {convergence: waived, services: [new]}
