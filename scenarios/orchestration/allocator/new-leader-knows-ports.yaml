# Rule:   A new leader leaves each service its dynamic port, and gives it to no other until the service is removed.
# Source: SwarmKit manager/allocator/portallocator.go, isPortsAllocatedOnInit and reconcilePortConfigs
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services:
  gone: {image: app, ports: [{target: 80}]}     # 30000
  old: {image: app, ports: [{target: 80}]}      # 30001
  new: {image: app, ports: [{target: 80}, {target: 81}]}
  probe: {image: app, deploy: {replicas: 0}}
  heir: {image: app, ports: ["30001:80"]}
timeline:
  - {at: 2s, create: old}
  - {at: 8s, remove: gone}
  - {at: 15s, stop_engine: m1, for: 1s}
  - {at: 45s, create: new}
  - {at: 50s, update: probe, ports: ["30001:80"], refused: in use by service 'old'}
  - {at: 51s, update: probe, ports: ["30002:80"], refused: in use by service 'new'}
  - {at: 52s, remove: old}
  - {at: 54s, create: heir}
expect:
  - {service: old, started: 1}
  - {service: new, running: 1}
  - {service: heir, running: 1}
