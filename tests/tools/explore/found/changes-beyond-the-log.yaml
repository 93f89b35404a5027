# `explore` found `changes-beyond-the-log` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 0}
seed: 1
checks: invariants
