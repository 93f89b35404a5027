# `explore` found `new-leader-forgets-attempts` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
services:
  extra2: {image: "extra2:1"}
timeline:
  - {at: 500ms, partition: m2, for: 20s}
  - {at: 10s, update: extra2, image: "extra:29", x-sim: {fail: pull}, deploy: {restart_policy: {max_attempts: 2}}}
seed: 33
checks: invariants
