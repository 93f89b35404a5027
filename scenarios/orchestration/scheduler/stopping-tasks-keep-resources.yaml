# Rule:   A task that was told to stop keeps its reservations and host ports until it has ended.
# Source: SwarmKit manager/scheduler/scheduler.go, updateTask and manager/scheduler/nodeinfo.go, addTask
checks: all
cluster: {managers: 1, workers: 0, defaults: {cpus: 1}}
services:
  old:
    image: app
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {resources: {reservations: {cpus: "1"}}}
    x-sim: {stop: 9s}
  cpu: {image: app, deploy: {resources: {reservations: {cpus: "1"}}}}
  port: {image: app, ports: [{target: 80, published: 8080, mode: host}]}
timeline:
  - {at: 10s, scale: old, replicas: 0}
  - {at: 11s, create: cpu}
  - {at: 11s, create: port}
expect:
  - {service: cpu, pending: 1, from: 12s, until: 17s}
  - {service: port, pending: 1, from: 12s, until: 17s}
  - {service: cpu, running: 1}
  - {service: port, running: 1}
