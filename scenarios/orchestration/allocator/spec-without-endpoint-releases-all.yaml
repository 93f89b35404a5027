# Rule:   A service that returns to a spec without an endpoint, as a client of the API can write it, releases its ports
#         and addresses, and a waiting task gets the address at once.
# Source: SwarmKit manager/allocator/network.go, allocateService
checks: all
cluster: {managers: 1}
networks: {net: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}    # five addresses: the node, two services and two tasks
services:
  mesh: {image: app, deploy: {replicas: 0}}
  host: {image: app, deploy: {replicas: 0}}
  www: {image: app, networks: [net]}
  probe: {image: app, ports: ["8080:80", "9090:81"]}
x-bare: &bare {TaskTemplate: {ContainerSpec: {Image: app}}, Mode: {Replicated: {Replicas: 0}}}
timeline:
  - {at: 1s, remove: mesh}
  - {at: 1s, remove: host}
  - {at: 2s, api: POST /services/create, body: {<<: *bare, Name: mesh}}
  - {at: 2s, api: POST /services/create, body: {<<: *bare, Name: host}}
  - {at: 3s, update: mesh, networks: [net], ports: ["8080:80"]}
  - {at: 3s, update: host, ports: [{target: 80, published: 9090, mode: host}]}
  - {at: 5s, scale: www, replicas: 3}
  - {at: 8s, rollback: host}
  - {at: 10s, rollback: mesh, name: release}
  - {at: 20s, create: probe}
expect:
  - {service: www, tasks: 1, state: new, from: 6s, until: release}
  - {service: www, running: 3, at: 19s}
  - {service: probe, running: 1}
