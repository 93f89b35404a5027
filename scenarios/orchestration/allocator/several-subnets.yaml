# Rule:   A network with several subnets hands out the addresses of all of them.
# Source: SwarmKit manager/allocator/network.go
checks: all
cluster: {managers: 1, workers: 0}
networks:
  net: {ipam: {config: [{subnet: 10.8.0.0/29}, {subnet: 10.9.0.0/30}]}}    # five addresses and one
services:
  web: {image: web, networks: [net]}
timeline:
  - {at: 5s, scale: web, replicas: 5}
expect:
  - {service: web, running: 4}
  - {service: web, tasks: 1, state: new}
  - {convergence: waived}
