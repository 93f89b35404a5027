# Rule:   A network cannot be removed while a service uses it, even a service without tasks.
# Source: SwarmKit manager/controlapi/network.go, removeNetwork
checks: all
cluster: {managers: 1}
networks: {backend: {}}
services:
  www: {image: app:1, networks: [backend], deploy: {replicas: 0}}
timeline:
  - {at: 1s, remove_network: backend, refused: is in use by service}
  - {at: 2s, remove: www}
  - {at: 3s, remove_network: backend}
  - {at: 4s, api: DELETE /networks/backend, refused: not found}
