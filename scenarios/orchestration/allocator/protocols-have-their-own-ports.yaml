# Rule:   TCP, UDP and SCTP each have their own port numbers, up to 65535.
# Source: SwarmKit manager/allocator/portallocator.go, newPortAllocator and newPortSpace
checks: all
cluster: {managers: 1, workers: 0}
services:
  tcp: {image: app, ports: ["53:53", "1:1", "65535:80"]}
  udp: {image: app, ports: ["53:53/udp"]}
  sctp: {image: app, ports: ["53:53/sctp"]}
expect:
  - {service: tcp, running: 1}
  - {service: udp, running: 1}
  - {service: sctp, running: 1}
