# Rule:   A port that an update replaces or a rollback takes away can be published by another service.
# Source: SwarmKit manager/allocator/portallocator.go, serviceAllocatePorts and serviceDeallocatePorts
checks: all
cluster: {managers: 1, workers: 0}
services:
  changed: {image: app}
  closed: {image: app}
  new: {image: app, ports: ["8080:80", "9090:81"]}
timeline:
  - {at: 5s, update: changed, ports: ["8080:80"]}
  - {at: 5s, update: closed, ports: ["9090:80"]}
  - {at: 20s, update: changed, ports: ["8081:80"]}
  - {at: 20s, rollback: closed}
  - {at: 25s, create: new}
expect:
  - {service: new, running: 1}
  - {service: closed, update: rollback_completed}
