# Rule:   A task waits until its cluster volume exists and is active, and then runs within the volume's topology.
# Source: SwarmKit manager/scheduler/volumes.go, isVolumeAvailableOnNode and checkVolume
checks: all
cluster:
  managers: 3
  workers: 1
  defaults: {plugins: ["csi:ebs"], labels: {zone: a}}
  nodes: {m3: {plugins: ["csi:nfs"], availability: drain}, w1: {labels: {zone: b}}}
volumes: {data: {external: true}, unmade: {external: true}}
services:
  db: {image: db, volumes: [{type: cluster, target: /data, source: data}], deploy: {replicas: 3}}
  waits: {image: db, volumes: [{type: cluster, target: /data, source: unmade}]}
timeline:
  - {at: 1s, create_volume: unmade, driver: nfs, availability: pause}    # the leader lacks the plugin to create it
  - {at: 2s, update_volume: unmade, availability: active}
  - {at: 5s, create_volume: data, driver: ebs, scope: multi, sharing: all, availability: pause, topology: {zone: b}}
  - {at: 10s, update_volume: data, availability: active, name: release}
expect:
  - {service: db, pending: 3, error: CSI volume, from: 1s, until: release}
  - {service: db, running: 3, nodes: w1}
  - {service: waits, pending: 1, error: CSI volume, from: 1s}
  - {convergence: waived, services: [waits]}
