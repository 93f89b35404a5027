# A reverse proxy, and the network on which other stacks meet it.
services:
  traefik:
    image: traefik:v3.1
    command: [--providers.swarm]
    ports: ["80:80"]
    networks: [edge]
    deploy: {placement: {constraints: [node.role == manager]}}
networks:
  edge: {name: edge}
