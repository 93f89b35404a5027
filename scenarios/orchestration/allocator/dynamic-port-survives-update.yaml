# Rule:   A dynamic port keeps its number when another port of its service changes, in either mode.
# Source: SwarmKit manager/allocator/portallocator.go, reconcilePortConfigs and network.go, updatePortsInHostPublishMode
checks: all
cluster: {managers: 1, workers: 0}
services:
  www: {image: app, ports: [{target: 80}]}
  host: {image: app, deploy: {replicas: 0}}
  probe: {image: app, deploy: {replicas: 0}}
timeline:
  - {at: 5s, update: www, ports: [{target: 80}, "8080:81"], name: add}
  - {at: 10s, update: www, ports: [{target: 80}, "8081:81"]}
  - {at: 15s, update: probe, ports: ["30001:80"], refused: in use by service 'www'}
  - at: 16s
    update: host
    ports: [{target: 80}, {target: 81, published: 81, mode: host}, {target: 82, published: 82, mode: host}]
  - at: 17s
    update: host
    ports: [{target: 80}, {target: 81, published: 81, mode: host}, {target: 82, published: 83, mode: host}]
  - {at: 18s, update: probe, ports: ["30002:80"], refused: in use by service 'host'}
expect:
  - {service: www, running: 1}
