# Rule:   A network without a subnet gets a free one of the configured size from the swarm's pool, or waits until one is
#         released.
# Source: SwarmKit manager/allocator/network.go
checks: all
cluster:
  managers: 1
  workers: 0
  swarm: {default_addr_pool: [10.9.0.0/28], default_addr_pool_mask_length: 29}    # ingress and one more
networks: {net: {}}
services:
  web: {image: web, networks: [net]}
timeline:
  - {at: 1s, remove: web}
  - {at: 8s, remove_network: net}
  - {at: 9s, create_network: other}
  - {at: 10s, create_network: net}
  - {at: 11s, create: web}
  - {at: 20s, remove_network: other, name: release}
  - {at: 30s, scale: web, replicas: 4}
expect:
  - {service: web, tasks: 1, state: new, from: 12s, until: release}
  - {service: web, running: 3}
  - {convergence: waived}
