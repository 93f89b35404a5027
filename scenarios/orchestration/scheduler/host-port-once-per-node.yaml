# Rule:   Two tasks share a node only if their fixed host ports all differ in number or protocol.
# Source: SwarmKit manager/scheduler/filter.go, HostPortFilter.Check
checks: all
cluster: {managers: 1, workers: 1}
services:
  www: {image: app, ports: [{target: 80, published: 8080, mode: host}], deploy: {replicas: 3}}
  udp: {image: app, ports: [{target: 80, published: 8080, protocol: udp, mode: host}], deploy: {replicas: 2}}
  other: {image: app, ports: [{target: 80, published: 8081, mode: host}], deploy: {replicas: 2}}
  overlap: {image: app, ports: [{target: 80, published: 8079, mode: host}, {target: 81, published: 8080, mode: host}]}
timeline:
  - {at: 5s, create: overlap}
expect:
  - {service: www, running: 1, per: node}
  - {service: www, pending: 1, error: host-mode port already in use}
  - {service: udp, running: 1, per: node}
  - {service: other, running: 1, per: node}
  - {service: overlap, pending: 1, error: host-mode port already in use}
  - {convergence: waived, services: [www, overlap]}
