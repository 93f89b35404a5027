# Rule:   A dynamic port keeps its number when another port of its service changes.
# Source: SwarmKit manager/allocator/portallocator.go, reconcilePortConfigs
checks: all
cluster: {managers: 1, workers: 0}
services:
  www: {image: app, ports: [{target: 80}]}
  probe: {image: app, deploy: {replicas: 0}}
timeline:
  - {at: 5s, update: www, ports: [{target: 80}, "8080:81"], name: add}
  - {at: 10s, update: www, ports: [{target: 80}, "8081:81"]}
  - {at: 15s, update: probe, ports: ["30001:80"], refused: in use by service 'www'}
expect:
  - {service: www, running: 1}
