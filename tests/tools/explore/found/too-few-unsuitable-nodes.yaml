# `explore` found `too-few-unsuitable-nodes` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  extra6: {image: "extra6:1", deploy: {replicas: 2, resources: {reservations: {memory: "5G"}}, placement: {constraints: ["node.hostname == w2"]}}}
timeline:
  - {at: 9s, kill: extra6}
seed: 8
duration: 4m
checks: invariants
