# Rule:   The address of a task that has failed or was scaled away goes to a task that waits for one.
# Source: SwarmKit manager/allocator/network.go, doTaskAlloc and doNetworkAlloc
checks: all
cluster: {managers: 1, workers: 0}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: the node, two services and two tasks
services:
  old: {image: app, networks: [net], deploy: {replicas: 2}}
  new: {image: app, networks: [net]}
timeline:
  - {at: 5s, create: new}
  - {at: 10s, scale: old, replicas: 1}
  - {when: {service: new, running: 1}, wait: 1s, kill: new}
expect:
  - {service: new, tasks: 1, state: new, from: 6s, until: scale}
  - {service: new, started: 2}
  - {service: new, running: 1}
