# Rule:   A task is evicted when its cluster volume is drained, but not when it is paused.
# Source: SwarmKit manager/orchestrator/volumeenforcer/volume_enforcer.go, rejectNoncompliantTasks
checks: all
cluster: {managers: 1, defaults: {plugins: ["csi:ebs"]}}
services:
  db: {image: app:1, volumes: [{type: cluster, source: data, target: /data}]}
  www: {image: app:1}
volumes:
  data: {external: true}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 10s, update_volume: data, availability: pause}
  - {at: 15s, update_volume: data, availability: drain, name: evict}
  - {at: 25s, update_volume: data, availability: active, name: resume}
expect:
  - {service: db, running: 1, from: 10s, until: evict}
  - {service: db, running: 0, from: evict + 4s, until: resume}
  - {service: db, running: 1}
  - {service: www, started: 1}
