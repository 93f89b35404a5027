cluster: {managers: 3, workers: 2}
services:
  extra1: {image: "extra1:1", deploy: {replicas: 4, placement: {max_replicas_per_node: 1}, update_config: {parallelism: 0, order: start-first}}}
timeline:
  - {at: 10s, update: extra1, x-sim: {fail: start}, deploy: {restart_policy: {max_attempts: 2}}}
seed: 7001080
checks: invariants
