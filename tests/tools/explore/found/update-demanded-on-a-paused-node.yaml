# `explore` found `update-demanded-on-a-paused-node` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  extra1: {image: "extra1:1", deploy: {mode: global}}
timeline:
  - {at: 7s, pause: w2}
  - {at: 20s, update: extra1, image: "extra:62"}
seed: 177
checks: invariants
