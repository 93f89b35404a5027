# `explore` found `secret-stays-behind` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 0}
services:
  extra3: {image: "extra3:1", secrets: [extra-key]}
timeline:
  - {at: 500ms, drain: m2}
seed: 8
duration: 4m
secrets:
  extra-key: {external: true}
checks: invariants
