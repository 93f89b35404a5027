# Rule:   A dynamic port keeps its own number beside a fixed port with the same target, and gets the next number when
#         its target changes.
# Source: SwarmKit manager/allocator/portallocator.go, reconcilePortConfigs and isPortsAllocatedOnInit
checks: all
cluster: {managers: 1}
services:
  www: {image: app, deploy: {replicas: 0}}
  probe: {image: app, deploy: {replicas: 0}}
timeline:
  - {at: 2s, update: www, ports: ["8080:80", {target: 80}, "9090:81"]}
  - {at: 4s, update: www, ports: [{target: 80}, "8080:80", "9091:81"]}
  - {at: 6s, update: www, ports: [{target: 80}, "8080:80", "9092:81"]}
  - {at: 8s, update: probe, ports: ["30000:80"], refused: in use by service 'www'}
  - {at: 9s, update: probe, ports: ["9091:80"]}
  - {at: 10s, update: www, ports: [{target: 82}, "8080:80", "9092:81"]}
  - {at: 12s, update: probe, ports: ["30001:80"], refused: in use by service 'www'}
  - {at: 13s, update: probe, ports: ["30000:80"]}
  - {at: 14s, scale: www, replicas: 1}
expect:
  - {service: www, running: 1}
