# `explore` found `node-without-topology-fits-nowhere` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0, defaults: {plugins: ["csi:extra-storage"]}}
services:
  extra3: {image: "extra3:1", volumes: [{type: cluster, source: "group:extra-disks", target: "/data"}]}
timeline:
  - {at: 2s, create_volume: extra-data, driver: extra-storage, group: extra-disks, topology: {zone: c}}
seed: 1
checks: invariants
