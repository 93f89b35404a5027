# `explore` found `service-without-its-network` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra6: {image: "extra6:1", networks: [extra6-net]}
timeline:
  - {at: 40s, remove_network: extra6-net}
  - {at: 60s, create: extra6}
seed: 1
networks:
  extra6-net: {}
checks: invariants
