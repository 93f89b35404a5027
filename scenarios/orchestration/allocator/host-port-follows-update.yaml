# Rule:   After an update of a host port, the service's new tasks use the new number.
# Source: SwarmKit manager/allocator/network.go, doNetworkAlloc and updatePortsInHostPublishMode
checks: all
cluster: {managers: 1, workers: 0}
services:
  www: {image: app}
  old-port: {image: app, ports: [{target: 80, published: 8080, mode: host}]}
  new-port: {image: app, ports: [{target: 80, published: 8081, mode: host}]}
timeline:
  - {at: 5s, update: www, ports: [{target: 80, published: 8080, mode: host}]}
  - {at: 20s, update: www, ports: [{target: 80, published: 8081, mode: host}]}
  - {at: 30s, create: old-port}
  - {at: 30s, create: new-port}
expect:
  - {service: old-port, running: 1}
  - {service: new-port, pending: 1, error: host-mode port already in use}
  - {convergence: waived, services: [new-port]}
