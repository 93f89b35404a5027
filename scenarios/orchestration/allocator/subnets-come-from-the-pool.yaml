# Rule:   A network without a subnet gets a free one of the configured size from the swarm's pool, or waits until one is
#         released.
# Source: moby daemon/libnetwork/ipams/defaultipam/address_space.go, allocatePredefinedPool
checks: all
cluster:
  managers: 1
  workers: 0
  swarm: {default_addr_pool: [10.9.0.0/28], default_addr_pool_mask_length: 29}    # ingress and one more
networks: {net: {}}
services:
  www: {image: www, networks: [net]}
timeline:
  - {at: 1s, remove: www}
  - {at: 8s, remove_network: net}
  - {at: 9s, create_network: other}
  - {at: 10s, create_network: net}
  - {at: 11s, create: www}
  - {at: 20s, remove_network: other, name: release}
  - {at: 30s, scale: www, replicas: 4}
expect:
  - {service: www, tasks: 1, state: new, from: 12s, until: release}
  - {service: www, running: 3}
  - {convergence: waived}
