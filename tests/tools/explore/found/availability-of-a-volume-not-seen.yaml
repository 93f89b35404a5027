# `explore` found `availability-of-a-volume-not-seen` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0, defaults: {plugins: ["csi:extra-storage"]}, nodes: {m3: {labels: {zone: a}}}}
services:
  extra1: {image: "extra1:1", deploy: {placement: {constraints: ["node.labels.zone == a"]}}, volumes: [{type: cluster, source: "group:extra-disks", target: "/data"}]}
timeline:
  - {at: 700ms, create_volume: extra-data, driver: extra-storage, group: extra-disks}
  - {at: 30s, update_volume: extra-data, availability: drain}
  - {at: 50s, scale: extra1, replicas: 7}
seed: 105
duration: 4m
checks: invariants
