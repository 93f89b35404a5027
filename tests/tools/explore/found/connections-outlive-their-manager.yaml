# `explore` found `connections-outlive-their-manager` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 2}
timeline:
  - {at: 16s, demote: m3}
  - {at: 17s, promote: w1}
seed: 101
checks: invariants
