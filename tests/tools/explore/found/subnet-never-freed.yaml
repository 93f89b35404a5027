# `explore` found `subnet-never-freed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
timeline:
  - {at: 40s, remove_network: extra6-net}
seed: 1
networks:
  extra6-net: {}
duration: 210s
checks: invariants
