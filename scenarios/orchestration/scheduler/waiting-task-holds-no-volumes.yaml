# Rule:   A global task that finds only some of its volumes waits without reserving any of them.
# Source: SwarmKit manager/scheduler/volumes.go, chooseTaskVolumes
checks: all
cluster: {managers: 1, defaults: {plugins: ["csi:ebs"]}}
volumes: {a: {external: true}, b: {external: true}}
services:
  both:
    image: db
    volumes: [{type: cluster, target: /a, source: a}, {type: cluster, target: /b, source: b}]
    deploy: {mode: global}
  late: {image: db, volumes: [{type: cluster, target: /a, source: a}]}
timeline:
  - {at: 0s, create_volume: a, driver: ebs}
  - {at: 15s, create: late}
  - {at: 30s, remove: both}
expect:
  - {service: both, pending: 1, from: 1s, until: remove}
  - {service: late, running: 1, at: 29s}
