# Rule:   A node's report that it has released a volume is stored even if nothing else is reported, so the volume can be
#         removed.
# Source: SwarmKit manager/dispatcher/dispatcher.go, UpdateVolumeStatus and processUpdates
checks: all
cluster: {managers: 1, defaults: {plugins: ["csi:ebs"]}}
volumes: {data: {external: true}}
services:
  db: {image: db, volumes: [{type: cluster, target: /data, source: data}]}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 15s, remove: db}
  - {at: 45s, remove_volume: data}
expect:
  - {service: db, running: 1, at: 14s}
