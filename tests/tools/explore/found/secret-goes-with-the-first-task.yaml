# `explore` found `secret-goes-with-the-first-task` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {replicas: 6}, networks: [extra-net], secrets: [extra-key]}
  extra2: {image: "extra2:1", secrets: [extra-key]}
timeline:
  - {at: 20s, remove: extra2}
seed: 176
networks:
  extra-net: {}
secrets:
  extra-key: {external: true}
duration: 110s
checks: invariants
