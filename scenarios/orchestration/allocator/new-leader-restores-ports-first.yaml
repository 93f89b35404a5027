# Rule:   A new leader reserves the ports that services hold before it gives a dynamic port to a service that waits.
# Source: SwarmKit manager/allocator/network.go, doNetworkInit and allocateServices
checks: all
cluster: {managers: 1}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/30}]}}}    # one address
services:
  a: &old {image: app, ports: [{target: 80}], deploy: {replicas: 0}}    # 30000 to 30002
  b: *old
  c: *old
  idle: {image: app, networks: [net], deploy: {replicas: 0}}
  new: {image: app, networks: [net], ports: [{target: 80}], deploy: {replicas: 0}}
  probe: {image: app}
timeline:
  - {at: 2s, create: new}
  - {at: 4s, update: idle, deploy: {endpoint_mode: dnsrr}}    # releases the address, but causes no retry
  - {at: 6s, stop_engine: m1, for: 1s}
  - {at: 30s, update: probe, ports: ["30003:80"], refused: in use by service 'new'}
expect:
  - {service: probe, running: 1}
