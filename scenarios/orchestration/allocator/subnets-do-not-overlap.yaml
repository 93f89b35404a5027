# Rule:   A network whose subnet overlaps another's waits until that one is removed, also under a new leader.
# Source: moby daemon/libnetwork/ipams/defaultipam/address_space.go, allocateSubnetL and overlaps
checks: all
cluster: {managers: 1, workers: 0}
networks: {net: {ipam: {config: [{subnet: 10.9.1.0/24}]}}}
services:
  www: {image: www, networks: [net]}
timeline:
  - {at: 1s, remove: www}
  - {at: 8s, remove_network: net}
  - {at: 9s, api: POST /networks/create, body: {Name: big, Driver: overlay, IPAM: {Config: [{Subnet: 10.9.0.0/16}]}}}
  - {at: 10s, create_network: net}
  - {at: 11s, create: www}
  - {at: 15s, stop_engine: m1, for: 1s}
  - {at: 45s, remove_network: big, name: release}
expect:
  - {service: www, tasks: 1, state: new, from: 12s, until: release}
  - {service: www, running: 1}
