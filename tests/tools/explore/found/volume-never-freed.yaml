# `explore` found `volume-never-freed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0, defaults: {plugins: ["csi:extra-storage"]}}
services:
  extra1: {image: "extra1:1", volumes: [{type: cluster, source: extra-data, target: "/data", read_only: true}]}
timeline:
  - {at: 1ms, create_volume: extra-data, driver: extra-storage}
  - {at: 50s, remove: extra1}
seed: 553
duration: 4m
volumes:
  extra-data: {external: true}
checks: invariants
