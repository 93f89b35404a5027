# Rule:   A port of the routing mesh belongs to one service, and no other may publish it in either mode.
# Source: SwarmKit manager/controlapi/service.go, checkPortConflicts
checks: all
cluster: {managers: 1, workers: 0}
services:
  www: {image: app, ports: ["8080:80"]}
  mesh: {image: app}
  host: {image: app}
timeline:
  - {at: 5s, update: mesh, ports: ["8080:81"], refused: already in use}
  - {at: 6s, update: host, ports: [{target: 80, published: 8080, mode: host}], refused: already in use}
expect:
  - {service: www, running: 1}
