# `explore` found `own-address-keeps-its-weight` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 0}
timeline:
  - {at: "2.5s", demote: m3}
  - {at: "8.6s", crash: m3, for: 9ms}
  - {at: 60s, partition: m3, for: 49s}
seed: 1412
checks: invariants
