# Rule:   A service, each of its tasks and each of their nodes take one address of a network, and a task without one
#         stays NEW.
# Source: SwarmKit manager/allocator/network.go
checks: all
cluster: {managers: 1, workers: 0}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses besides the gateway
services:
  web: {image: web, networks: [net]}
timeline:
  - {at: 5s, scale: web, replicas: 4}
expect:
  - {service: web, running: 3}
  - {service: web, tasks: 1, state: new}
  - {convergence: waived}
