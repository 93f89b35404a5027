# `explore` found `freed-resources-go-unnoticed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra1-job: {image: "extra1-job:1", deploy: {resources: {reservations: {cpus: "3"}}, mode: global-job}, x-sim: {run: 1s}}
  extra1: {image: "extra1:1", deploy: {resources: {reservations: {cpus: "3"}}}}
  extra3: {image: "extra3:1", deploy: {rollback_config: {delay: 1s}}}
timeline:
  - {at: 6s, update: extra3, deploy: {restart_policy: {max_attempts: 2}}}
seed: 51
duration: 1472m
checks: invariants
