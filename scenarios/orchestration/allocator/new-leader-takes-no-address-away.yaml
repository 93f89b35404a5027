# Rule:   A new leader does not give the address of a service or of a node to a node that lacks one.
# Source: SwarmKit manager/allocator/network.go, doNetworkInit
checks: all
pins: [handle]
duration: 50s
cluster: {managers: 1, workers: 2}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: w2, a service and three tasks
services:
  old: {image: app, networks: [net], deploy: {replicas: 2, placement: {constraints: [node.id == w2]}}}
  new: {image: app, networks: [net], deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.id == w1]}}}
timeline:
  - {at: 5s, create: new}
  - {at: 10s, stop_engine: m1, for: 1s}
expect:
  - {service: new, tasks: 1, state: preparing, at: 9s}
  - {service: new, started: 0}
  - {service: old, running: 2, from: 5s}
  - {convergence: waived, services: [new]}
