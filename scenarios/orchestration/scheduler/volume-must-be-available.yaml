# Rule:   A task waits until its cluster volume exists and is active, and then runs within the volume's topology.
# Source: SwarmKit manager/scheduler/volumes.go, isVolumeAvailableOnNode and checkVolume
checks: all
cluster:
  managers: 1
  workers: 2
  defaults: {plugins: ["csi:ebs"], labels: {zone: a}}
  nodes: {w2: {labels: {zone: b}}}
volumes: {data: {external: true}}
services:
  db: {image: db, volumes: [{type: cluster, target: /data, source: data}], deploy: {replicas: 3}}
timeline:
  - {at: 5s, create_volume: data, driver: ebs, scope: multi, sharing: all, availability: pause, topology: {zone: b}}
  - {at: 10s, update_volume: data, availability: active}
expect:
  - {service: db, pending: 3, error: CSI volume, from: 1s, until: update_volume}
  - {service: db, running: 3, nodes: w2}
