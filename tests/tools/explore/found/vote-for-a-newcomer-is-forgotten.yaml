# `explore` found `vote-for-a-newcomer-is-forgotten` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 2, workers: 1}
timeline:
  - {at: "9.5s", promote: w1}
  - {at: 19s, crash: m1, for: 1000ms}
  - {at: 110s, crash: m2, for: "6.7s"}
seed: 420
checks: invariants
