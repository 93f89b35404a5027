# `explore` found `freed-address-goes-unnoticed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra2-holder: {image: "extra2-holder:1", deploy: {replicas: 2}, networks: [extra2-net]}
  extra2: {image: "extra2:1", networks: [extra2-net], deploy: {replicas: 2}}
timeline:
  - {at: 30s, remove: extra2-holder}
seed: 31
networks:
  extra2-net: {ipam: {config: [{subnet: "192.168.227.0/29"}]}}
checks: invariants
