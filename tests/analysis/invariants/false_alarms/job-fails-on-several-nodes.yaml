cluster: {managers: 3, workers: 2}
services:
  extra1: {image: "extra1:1", deploy: {mode: replicated-job}}
timeline:
  - {at: 500ms, update: extra1, x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 2}}}
seed: 504
checks: invariants
