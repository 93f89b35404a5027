# `explore` found `host-port-keeps-its-target` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra4: {image: "extra4:1"}
  extra6: {image: "extra6:1"}
timeline:
  - {at: 5s, update: extra4, ports: [{target: 80, mode: host}]}
  - {at: 10s, update: extra4, ports: [{target: 81, mode: host}]}
  - {at: 20s, create: extra6}
seed: 115
duration: 5m
checks: invariants
