# `explore` found `scale-down-ignores-balance` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1"}
  extra1: {image: "extra1:1"}
  extra2: {image: "extra2:1", deploy: {replicas: 8, restart_policy: {delay: 40s}}}
  extra3: {image: "extra3:1"}
  extra4-job: {image: "extra4-job:1", deploy: {mode: global-job}}
  extra5-holder: {image: "extra5-holder:1"}
  extra6: {image: "extra6:1"}
timeline:
  - {at: 10s, kill: extra2.2}
  - {at: 20s, scale: extra2, replicas: 3}
seed: 95
duration: 271077ms
checks: invariants
