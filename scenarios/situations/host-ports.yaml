# Question: how many tasks of a service with a host port can run, and how are they updated?
# Expect:   one per node, so the fifth task waits. An update starts each new task on a node whose port is free again.
# Source:   SwarmKit manager/scheduler/filter.go (HostPortFilter), nodeinfo.go.
duration: 25s
cluster: {managers: 1, workers: 3}
services:
  web:
    image: nginx:1.27
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {replicas: 5, update_config: {parallelism: 1, delay: 1s, monitor: 2s}}
    x-sim: {pull: 0s, start: 0s, stop: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 4s, scale: web, replicas: 4, name: fewer}
  - {at: 8s, update: web, image: "nginx:1.28"}
expect:
  - {service: web, pending: 1, error: no suitable node (host-mode port already in use on 4 nodes), from: 600ms, until: fewer}
  - {node: nodes, running: 0..1, from: create}
  - {service: web, running: 3..4, from: update}
  - {service: web, update: completed, within: 10.4s..12.4s, after: update}
