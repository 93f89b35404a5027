# Rule:   Ports of the routing mesh, and host ports without a fixed number, do not keep tasks apart.
# Source: SwarmKit manager/scheduler/filter.go, HostPortFilter.SetTask and HostPortFilter.Check
checks: all
cluster: {managers: 1, workers: 0}
services:
  mesh: {image: app, ports: ["8080:80"], deploy: {replicas: 2}}
  dynamic: {image: app, ports: [{target: 80, mode: host}], deploy: {replicas: 2}}
expect:
  - {service: mesh, running: 2}
  - {service: dynamic, running: 2}
