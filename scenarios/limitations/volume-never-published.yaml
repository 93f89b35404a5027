# Question: does a task start if its cluster volume is removed while it is being placed?
# Expect:   the SwarmKit limitation `volume-never-published`.
checks: invariants
cluster: {managers: 2, workers: 0, network: {latency: 100ms}, defaults: {plugins: ["csi:storage"]}}
services:
  db: {image: "db:1", volumes: [{type: cluster, source: data, target: /data}]}
volumes:
  data: {external: true}
timeline:
  - {at: 1s, create_volume: data, driver: storage}
  - {at: 10s, create: db}
  - {at: 10550ms, remove_volume: data}
