# Rule:   A service holds a virtual IP only while its endpoint mode is `vip`.
# Source: moby daemon/libnetwork/cnmallocator/networkallocator.go, AllocateService and IsServiceAllocated
checks: all
cluster: {managers: 1, workers: 0}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: the node and four tasks
services:
  idle: {image: app, networks: [net], deploy: {replicas: 0, endpoint_mode: vip}}
  www: {image: app, networks: [net], deploy: {endpoint_mode: dnsrr}}
timeline:
  - {at: 5s, update: idle, deploy: {endpoint_mode: dnsrr}}
  - {at: 10s, scale: www, replicas: 5}
expect:
  - {service: www, running: 4}
  - {service: www, tasks: 1, state: new}
  - {convergence: waived, services: [www]}
