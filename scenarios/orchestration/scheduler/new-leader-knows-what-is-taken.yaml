# Rule:   A new leader knows which resources, host ports, volumes and places on a node the running tasks hold.
# Source: SwarmKit manager/scheduler/scheduler.go, setupTasksList and buildNodeSet
checks: all
cluster:
  managers: 1
  workers: 1
  defaults: {cpus: 2, memory: 2G, generic_resources: [gpu=a], plugins: ["csi:ebs"]}
  nodes: {m1: {availability: drain}}
volumes: {data: {external: true}}
services:
  cpu: {image: app, deploy: {replicas: 2, resources: {reservations: {cpus: "1.5"}}}}
  memory: {image: app, deploy: {replicas: 2, resources: {reservations: {memory: 1500M}}}}
  gpu:
    image: app
    deploy:
      replicas: 2
      resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}}
  port: {image: app, ports: [{target: 80, published: 8080, mode: host}], deploy: {replicas: 2}}
  limit: {image: app, deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}}
  db: {image: db, volumes: [{type: cluster, target: /data, source: data}], deploy: {replicas: 2}}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 15s, stop_engine: m1, for: 1s}
expect:
  - {node: w1, running: 6, from: 14s}
  - {service: cpu, pending: 1}
  - {service: memory, pending: 1}
  - {service: gpu, pending: 1}
  - {service: port, pending: 1}
  - {service: limit, pending: 1}
  - {service: db, pending: 1}
  - {convergence: waived}
