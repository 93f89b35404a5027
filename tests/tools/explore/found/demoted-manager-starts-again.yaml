# `explore` found `demoted-manager-starts-again` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 0}
timeline:
  - {at: 1s, demote: m2}
seed: 5
duration: 20s
checks: invariants
