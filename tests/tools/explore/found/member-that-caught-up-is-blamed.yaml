# `explore` found `member-that-caught-up-is-blamed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 1}
timeline:
  - {at: 5s, promote: w1}
  - {at: "5.7s", demote: m2}
seed: 997
checks: invariants
