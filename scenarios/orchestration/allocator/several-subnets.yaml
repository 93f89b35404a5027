# Rule:   A network with several subnets hands out the addresses of all of them.
# Source: moby daemon/libnetwork/cnmallocator/networkallocator.go, allocateVIP and allocateNetworkIPs
checks: all
cluster: {managers: 1, workers: 0}
networks:
  net: {ipam: {config: [{subnet: 10.8.0.0/29}, {subnet: 10.9.0.0/30}]}}    # five addresses and one
services:
  www: {image: www, networks: [net]}
timeline:
  - {at: 5s, scale: www, replicas: 5}
expect:
  - {service: www, running: 4}
  - {service: www, tasks: 1, state: new}
  - {convergence: waived}
