# Rule:   A node that reconnects is sent the volumes that it must mount or release, and reports those that it released.
# Source: SwarmKit manager/dispatcher/dispatcher.go, Assignments and agent/volume.go
checks: all
pins: [delay_of]
cluster: {managers: 1, workers: 1, defaults: {plugins: ["csi:ebs"]}, nodes: {m1: {availability: drain}}}
volumes: {data: {external: true}}
services:
  db: {image: db:1, volumes: [{type: cluster, target: /data, source: data}]}
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 10s, stop_engine: w1, for: 1s}
  - {at: 40s, remove: db}
  - {at: 70s, remove_volume: data}
expect:
  - {service: db, running: 1, at: 39s}
  - {service: db, started: 2}
