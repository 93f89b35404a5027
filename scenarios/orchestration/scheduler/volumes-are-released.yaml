# Rule:   Each task takes a free volume of its group, and a volume whose task has ended can move to another node.
# Source: SwarmKit manager/scheduler/volumes.go, releaseVolume and freeVolumes
checks: all
cluster: {managers: 1, workers: 1, defaults: {plugins: ["csi:ebs"]}}
services:
  old:
    image: db
    volumes: [{type: cluster, target: /data, source: "group:disks"}]
    deploy: {replicas: 2, placement: {constraints: [node.hostname == m1]}}
  new:
    image: db
    volumes: [{type: cluster, target: /data, source: "group:disks"}]
    deploy: {replicas: 2, placement: {constraints: [node.hostname == w1]}}
timeline:
  - {at: 0s, create_volume: a, driver: ebs, group: disks}
  - {at: 0s, create_volume: b, driver: ebs, group: disks}
  - {at: 10s, create: new}
  - {at: 15s, scale: old, replicas: 0}
expect:
  - {service: new, pending: 2, from: 11s, until: scale}
  - {service: new, running: 2}
