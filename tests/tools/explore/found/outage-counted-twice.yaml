# `explore` found `outage-counted-twice` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 0}
services:
  extra1: {image: "extra1:1"}
  extra2: {image: "extra2:1"}
  extra2-rival: {image: "extra2-rival:1"}
  extra4: {image: "extra4:1"}
  extra5-replicated: {image: "extra5-replicated:1"}
  extra5-global-job: {image: "extra5-global-job:1"}
  extra5-global: {image: "extra5-global:1", deploy: {mode: global}, networks: [extra-net], x-sim: {run: 5s}}
seed: 175
duration: 5m
networks:
  extra-net: {}
checks: invariants
