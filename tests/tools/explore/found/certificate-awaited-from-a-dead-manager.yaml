# `explore` found `certificate-awaited-from-a-dead-manager` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, workers: 1}
timeline:
  - {at: 320ms, stop_engine: m1, for: 200s}
  - {at: 90s, promote: w1}
seed: 547
checks: invariants
