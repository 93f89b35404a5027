# `explore` found `freed-vxlan-id-given-at-once` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
timeline:
  - {at: 40s, remove_network: extra6-net}
  - {at: 50s, create_network: extra6-net2b}
seed: 1
networks:
  extra6-net: {}
checks: invariants
