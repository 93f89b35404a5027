# `explore` found `replaced-session-sleeps-on` with this scenario.
# Saved by swarmsim 0.10.0: scenario.
cluster: {managers: 1, workers: 1, images: {"extra-arm:1": linux/arm64}}
timeline:
  - {at: 20s, update_swarm: default, dispatcher_heartbeat: 2s}
  - {at: 40s, crash: w1, for: 30s}
seed: 85
duration: 5m
checks: invariants
