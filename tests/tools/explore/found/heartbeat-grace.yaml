# `explore` found `heartbeat-grace` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
without: [heartbeat-grace]
seed: 1
duration: 10s
checks: invariants
