# Rule:   Two mounts of one task take different volumes of their group if these cannot be shared.
# Source: SwarmKit manager/scheduler/volumes.go, chooseTaskVolumes
checks: all
cluster: {managers: 1, defaults: {plugins: ["csi:ebs"]}}
services:
  both:
    image: db
    volumes: [{type: cluster, target: /a, source: "group:disks"}, {type: cluster, target: /b, source: "group:disks"}]
  late: {image: db, volumes: [{type: cluster, target: /data, source: "group:disks"}]}
timeline:
  - {at: 0s, create_volume: a, driver: ebs, group: disks}
  - {at: 0s, create_volume: b, driver: ebs, group: disks}
  - {at: 5s, create: both, name: first}
  - {at: 15s, create: late, name: second}
  - {at: 25s, remove: both}
expect:
  - {service: both, running: 1, at: 24s}
  - {service: late, pending: 1, from: 16s, until: remove}
  - {service: late, running: 1}
