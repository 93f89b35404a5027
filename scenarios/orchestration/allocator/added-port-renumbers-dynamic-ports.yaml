# Rule:   An update that changes the number of ports gives a dynamic port the next number, and releases its old one.
# Source: SwarmKit manager/allocator/portallocator.go, reconcilePortConfigs and serviceAllocatePorts
checks: all
cluster: {managers: 1}
services:
  www: {image: app, ports: [{target: 80}]}
  probe: {image: app, deploy: {replicas: 0}}
timeline:
  - {at: 5s, update: www, ports: [{target: 80}, "8080:81"], name: add}
  - {at: 10s, update: probe, ports: ["30001:80"], refused: in use by service 'www', name: taken}
  - {at: 15s, update: probe, ports: ["30000:80"]}
expect:
  - {service: www, running: 1}
