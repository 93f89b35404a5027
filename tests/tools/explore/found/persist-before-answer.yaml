# `explore` found `persist-before-answer` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, fsync: 20ms..200ms, spare: [m4, m5]}}
without: [persist-before-answer]
timeline:
  - {at: 20s, campaign: [m2, m5]}
seed: 2
checks: invariants
