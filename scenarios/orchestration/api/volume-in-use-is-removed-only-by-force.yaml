# Rule:   A cluster volume that is published on a node can be removed only by force.
# Source: SwarmKit manager/controlapi/volume.go, RemoveVolume
checks: all
cluster: {managers: 1, defaults: {plugins: ["csi:ebs"]}}
volumes: {data: {external: true}}
services:
  db: {image: db, volumes: [{type: cluster, target: /data, source: data}], deploy: {mode: global}}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 1s, when: {service: db, running: 1}, remove_volume: data, refused: volume is still in use, name: polite}
  - {at: polite + 1s, remove_volume: data, force: true}
  - {at: polite + 2s, update_volume: data, availability: pause, refused: not found}
  - {at: polite + 3s, remove: db}
