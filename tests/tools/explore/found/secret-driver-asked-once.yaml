# `explore` found `secret-driver-asked-once` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
services:
  extra6: {image: "extra6:1", deploy: {replicas: 3}, secrets: [extra-key]}
seed: 33
secrets:
  extra-key: {driver: extra-vault}
duration: 210s
checks: invariants
