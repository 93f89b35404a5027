# `explore` found `memory-never-freed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  extra5: {image: "extra5:1"}
  extra6: {image: "extra6:1", deploy: {resources: {reservations: {memory: "5G"}}, placement: {constraints: ["node.hostname == w2"]}}}
timeline:
  - {at: 9s, kill: extra6}
  - {at: 10s, rollback: extra5}
seed: 8
duration: 4m
checks: invariants
