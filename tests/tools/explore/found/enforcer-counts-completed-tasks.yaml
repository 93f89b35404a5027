# `explore` found `enforcer-counts-completed-tasks` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1-job: {image: "extra1-job:1", deploy: {resources: {reservations: {cpus: "3"}}, mode: global-job}, x-sim: {run: 1s}}
  extra1: {image: "extra1:1", deploy: {resources: {reservations: {cpus: "3"}}}}
  extra6: {image: "extra6:1", deploy: {restart_policy: {condition: none}}, networks: [extra-net]}
timeline:
  - {at: 6100ms, kill: extra6}
seed: 51
duration: 1472m
networks:
  extra-net: {}
checks: invariants
