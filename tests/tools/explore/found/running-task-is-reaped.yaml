# `explore` found `running-task-is-reaped` with this scenario.
# Saved by swarmsim 0.13.0.dev0: scenario.
cluster: {managers: 2, workers: 2}
services:
  agent: {image: "agent:1"}
  extra1: {image: "extra1:1", deploy: {placement: {constraints: ["node.role == worker"]}, restart_policy: {max_attempts: 1}, replicas: 2}}
timeline:
  - {at: 105599ms, crash: leader, for: 6018ms}
  - {at: 112582ms, drain: w2}
  - {at: 120s, update: extra1, networks: [extra-net]}
seed: 11
networks:
  extra-net: {}
checks: invariants
