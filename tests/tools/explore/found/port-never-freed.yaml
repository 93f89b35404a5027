# `explore` found `port-never-freed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra4: {image: "extra4:1", ports: ["18002:81"]}
timeline:
  - {at: 16s, remove: extra4}
  - {at: 23s, remove_network: extra-net}
seed: 81
duration: 4m
checks: invariants
