# Rule:   A task needs an address on each of its networks, and holds none while one of them is full.
# Source: moby daemon/libnetwork/cnmallocator/networkallocator.go, AllocateTask
checks: all
cluster: {managers: 1, workers: 1}
networks:
  a: {ipam: {config: [{subnet: 10.8.0.0/29}]}}    # five addresses each: the node and four tasks
  b: {ipam: {config: [{subnet: 10.9.0.0/29}]}}
services:
  on-a: {image: app, networks: [a], deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.id == m1]}}}
  on-b:
    image: app
    networks: [b]
    deploy: {replicas: 4, endpoint_mode: dnsrr, placement: {constraints: [node.id == w1]}}
  both: {image: app, networks: [a, b], deploy: {endpoint_mode: dnsrr}}
timeline:
  - {at: 5s, create: both}
  - {at: 10s, scale: on-a, replicas: 4}
expect:
  - {service: both, tasks: 1, state: new}
  - {service: on-a, running: 4}
  - {convergence: waived, services: [both]}
