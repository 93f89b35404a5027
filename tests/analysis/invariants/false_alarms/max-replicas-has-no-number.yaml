cluster: {managers: 1, workers: 0}
services:
  extra1: {image: "extra1:1", deploy: {placement: {max_replicas_per_node: 1}, update_config: {order: start-first}}}
timeline:
  - {at: 30s, update: extra1, deploy: {restart_policy: {max_attempts: 2}}}
seed: 448
checks: invariants
