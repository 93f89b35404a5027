# Rule:   A new leader counts the reservations and host ports of the tasks that were told to stop, until they have ended.
# Source: SwarmKit manager/scheduler/scheduler.go, setupTasksList
checks: all
cluster: {managers: 1, workers: 2, defaults: {cpus: 1}, nodes: {m1: {availability: drain}}}
services:
  old:
    image: app
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {resources: {reservations: {cpus: "1"}}, placement: {constraints: [node.id == w1]}}
    stop_grace_period: 2m
    x-sim: {stop: 90s}
  cpu: {image: app, deploy: {resources: {reservations: {cpus: "1"}}}}
  port: {image: app, ports: [{target: 80, published: 8080, mode: host}]}
timeline:
  - {at: 10s, update: old, deploy: {placement: {constraints: [node.id == w2]}}}
  - {at: 11s, create: cpu}
  - {at: 11s, create: port}
  - {at: 15s, stop_engine: m1, for: 1s}
expect:
  - {service: cpu, pending: 1, from: 12s, until: 90s}
  - {service: port, pending: 1, from: 12s, until: 90s}
  - {service: cpu, running: 1}
  - {service: port, running: 1}
