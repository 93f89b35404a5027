# `explore` found `node-id-taken-for-a-host` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
timeline:
  - {at: 30s, leave: w2}
  - {at: 60s, join: w2, as: manager}
  - {at: 60s, when: {event: NodeChanged, count: 2}, crash: leader, for: 70s}
seed: 484
checks: invariants
