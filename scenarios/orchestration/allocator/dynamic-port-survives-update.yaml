# Rule:   A dynamic port keeps its number when another port of its service changes.
# Source: SwarmKit manager/allocator/portallocator.go
checks: all
cluster: {managers: 1, workers: 0}
services:
  web: {image: app, ports: [{target: 80}]}
  probe: {image: app, deploy: {replicas: 0}}
timeline:
  - {at: 5s, update: web, ports: [{target: 80}, "8080:81"], name: add}
  - {at: 10s, update: web, ports: [{target: 80}, "8081:81"]}
  - {at: 15s, update: probe, ports: ["30001:80"], refused: in use by service 'web'}
expect:
  - {service: web, running: 1}
