# `explore` found `global-task-books-no-volume` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 1, defaults: {plugins: ["csi:extra-storage"]}}
services:
  extra3: {image: "extra3:1", deploy: {mode: global}, volumes: [{type: cluster, source: "group:extra-disks", target: "/data"}]}
timeline:
  - {at: 2s, create_volume: extra-data, driver: extra-storage, group: extra-disks}
seed: 1
checks: invariants
