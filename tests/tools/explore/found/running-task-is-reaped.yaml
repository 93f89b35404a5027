# `explore` found `running-task-is-reaped` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 2}
services:
  agent: {image: "agent:1"}
  extra1: {image: "extra1:1", deploy: {placement: {constraints: ["node.role == worker"]}, restart_policy: {max_attempts: 1}, replicas: 2}}
timeline:
  - {at: 110s, crash: leader, for: 6s}
  - {at: 110s, drain: w2}
  - {at: 120s, update: extra1, networks: [extra-net]}
seed: 11
networks:
  extra-net: {}
checks: invariants
