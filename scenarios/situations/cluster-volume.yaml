# Question: does a database on a cluster volume move when its node dies?
# Expect:   not automatically. The old task still holds the volume, so the new task waits until the node is removed.
# Source:   SwarmKit manager/scheduler/volumes.go; not recorded.
cluster:
  managers: 3
  workers: 2
  defaults: {plugins: ["csi:ebs"]}
  nodes: {m1..m3: {availability: drain}}
volumes: {data: {external: true}}
services:
  db:
    image: postgres:16
    volumes: [{type: cluster, source: data, target: /var/lib/postgresql/data}]
timeline:
  - {at: 0s, create_volume: data, driver: ebs}
  - {at: 10s, crash: node running db.1}
  - {at: 2m, remove_node: crash.target}
expect:
  - {service: db, pending: 1, error: CSI volume, from: crash + 30s, until: remove_node}
  - {service: db, running: 1, within: 10s, after: remove_node}
