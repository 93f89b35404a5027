# Rule:   There is at most one ingress network, and it must exist while a service has a port in the routing mesh.
# Source: SwarmKit manager/controlapi/network.go, CreateNetwork and removeIngressNetwork;
#         manager/controlapi/service.go, CreateService and UpdateService
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1, ports: ["8080:80"]}
  direct: {image: app:1, ports: [{target: 80, published: 9090, mode: host}], deploy: {mode: global}}
timeline:
  - {at: 1s, api: POST /networks/create, body: {Name: two, Driver: overlay, Ingress: true}, refused: already present}
  - at: 2s
    api: POST /services/create
    body: {Name: inside, TaskTemplate: {ContainerSpec: {Image: app:1}, Networks: [{Target: ingress}]}}
    refused: cannot be explicitly attached to the ingress network
  - {at: 3s, remove_network: ingress, refused: ingress network cannot be removed because service}
  - {at: 4s, remove: www}
  - {at: 8s, remove_network: ingress}
  - {at: 9s, create: www, refused: no ingress network is present}
  - {at: 10s, update: direct, ports: ["8081:81"], refused: no ingress network is present}
  - {at: 11s, create_network: ingress}
  - {at: 12s, create: www}
expect:
  - {service: www, running: 1..}
