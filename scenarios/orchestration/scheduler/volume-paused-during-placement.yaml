# Rule:   A placement is undone if its volume is paused before the placement is stored, and the volume and the
#         task's reservations stay free.
# Source: SwarmKit manager/scheduler/scheduler.go, applySchedulingDecisions and tick
checks: all
cluster: {managers: 1, defaults: {cpus: 1, plugins: ["csi:ebs"]}}
volumes: {data: {external: true}}
services:
  db:
    image: db
    volumes: [{type: cluster, target: /data, source: data}]
    deploy: {resources: {reservations: {cpus: "1"}}, placement: {constraints: [node.labels.disk == ssd]}}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 9s, disk: m1, is: slow, by: 2s, for: 6s}
  - {at: 10s, label: m1, labels: {disk: ssd}}    # stored at 12s, when the scheduler still sees an active volume
  - {at: 11s, update_volume: data, availability: pause, name: hold}    # stored at 14s, before the placement
  - {at: 30s, update_volume: data, availability: active, name: release}
expect:
  - {service: db, pending: 1, from: 1s, until: release}
  - {service: db, running: 1}
