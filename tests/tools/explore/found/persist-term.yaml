# `explore` found `persist-term` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {tick: clock, election: 1s..2s, heartbeat: 200ms, batch: false, check_quorum: false, spare: [m4, m5]}}
without: [persist-term]
timeline:
  - {at: 1s, crash: m2, for: 50ms}
  - {at: "1.1s", campaign: m2}
seed: 10
checks: invariants
