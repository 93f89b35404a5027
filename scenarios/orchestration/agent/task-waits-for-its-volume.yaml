# Rule:   A task stays PREPARING for as long as its node cannot mount its cluster volume, but can still be stopped.
# Source: Docker daemon/cluster/executor/container/controller.go, Prepare and SwarmKit agent/exec/controller.go, Do
checks: all
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain, plugins: ["csi:ebs"]}}}
volumes: {data: {external: true}}
services:
  db: {image: db:1, volumes: [{type: cluster, target: /data, source: data}]}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 310s, scale: db, replicas: 0}
expect:
  - {service: db, state: preparing, tasks: 1, from: 5s, until: scale}
  - {service: db, state: preparing, tasks: 0, within: 3s, after: scale}
  - {service: db, started: 0}
