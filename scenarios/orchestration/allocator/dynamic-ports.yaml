# Rule:   A port without a number gets the next free one from 30000 on.
# Source: SwarmKit manager/allocator/portallocator.go, allocate
checks: all
cluster: {managers: 1, workers: 0}
services:
  fixed: {image: app, ports: ["30001:80"]}
  dynamic: {image: app, ports: [{target: 80}, {target: 81}]}
  probe: {image: app}
timeline:
  - {at: 2s, create: dynamic}
  - {at: 5s, update: probe, ports: ["30000:80"], refused: in use by service 'dynamic'}
  - {at: 6s, update: probe, ports: ["30002:80"], refused: in use by service 'dynamic'}
  - {at: 7s, update: probe, ports: ["30003:80"]}
expect:
  - {service: dynamic, running: 1}
  - {service: probe, update: completed}
