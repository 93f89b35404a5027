# Rule:   The virtual IP of a removed service goes to a service that waits for one.
# Source: SwarmKit manager/allocator/network.go, doNetworkAlloc and procUnallocatedServices
checks: all
cluster: {managers: 1, workers: 0}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: the node, three services and a task
services:
  www: {image: app, networks: [net]}
  a: {image: app, networks: [net], deploy: {replicas: 0}}
  b: {image: app, networks: [net], deploy: {replicas: 0}}
  new: {image: app, networks: [net]}
timeline:
  - {at: 5s, create: new}
  - {at: 10s, remove: a, name: first}
  - {at: 12s, remove: b, name: second}
expect:
  - {service: new, tasks: 1, state: new, from: 6s, until: second}
  - {service: new, running: 1}
