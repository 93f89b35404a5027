# Rule:   A global task's placement is undone too if its volume is paused before the placement is stored.
# Source: SwarmKit manager/scheduler/scheduler.go, applySchedulingDecisions and processPreassignedTasks
checks: all
cluster: {managers: 1, defaults: {cpus: 1, plugins: ["csi:ebs"]}}
volumes: {data: {external: true}}
services:
  db:
    image: db
    volumes: [{type: cluster, target: /data, source: data}]
    deploy: {mode: global, resources: {reservations: {cpus: "1"}}, placement: {constraints: [node.labels.disk == ssd]}}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 9s, disk: m1, is: slow, by: 2s, for: 10s}
  - {at: 10s, label: m1, labels: {disk: ssd}}    # stored at 12s; the task is NEW at 14s and PENDING at 16s
  - {at: 15s, update_volume: data, availability: pause, name: hold}    # stored at 18s, before the placement
  - {at: 30s, update_volume: data, availability: active, name: release}
expect:
  - {service: db, pending: 1, from: 17s, until: release}
  - {service: db, running: 1}
