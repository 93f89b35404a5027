# `explore` found `unheard-manager-counts-as-reachable` with this scenario.
# Saved by swarmsim 0.10.0: scenario.
cluster: {managers: 3, workers: 0}
timeline:
  - {at: 20s, crash: m1, for: 200s}
  - {at: 70s, demote: m3}
seed: 1127
checks: invariants
