# `explore` found `global-tasks-outlive-their-node` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 1, workers: 2}
services:
  agent: {image: "agent:1", deploy: {mode: global}}
timeline:
  - {at: 20s, remove_node: w2, force: true}
  - {at: 30s, crash: leader, for: 3s}
seed: 19
checks: invariants
