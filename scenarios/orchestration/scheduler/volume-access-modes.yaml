# Rule:   A cluster volume is given to as many tasks and nodes as its sharing and its scope allow.
# Source: SwarmKit manager/scheduler/volumes.go, checkVolume
checks: all
cluster: {managers: 1, workers: 1, defaults: {plugins: ["csi:ebs"]}}
volumes: {a: {external: true}, b: {external: true}, c: {external: true}, d: {external: true}}
services:
  unshared: {image: db, volumes: [{type: cluster, target: /data, source: a}], deploy: {replicas: 2}}
  writers: {image: db, volumes: [{type: cluster, target: /data, source: b}], deploy: {replicas: 2}}
  readers: {image: db, volumes: [{type: cluster, target: /data, source: b, read_only: true}], deploy: {replicas: 2}}
  forbidden: {image: db, volumes: [{type: cluster, target: /data, source: c}]}
  apart:
    image: db
    volumes: [{type: cluster, target: /data, source: d}]
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}
timeline:
  - {at: 0s, create_volume: a, driver: ebs, scope: multi, sharing: none}
  - {at: 0s, create_volume: b, driver: ebs, scope: multi, sharing: onewriter}
  - {at: 0s, create_volume: c, driver: ebs, scope: multi, sharing: readonly}
  - {at: 0s, create_volume: d, driver: ebs, scope: single, sharing: all}
expect:
  - {service: unshared, running: 1}
  - {service: writers, running: 1}
  - {service: readers, running: 2}
  - {service: forbidden, pending: 1}
  - {service: apart, running: 1}
  - {convergence: waived, services: [unshared, writers, forbidden, apart]}
