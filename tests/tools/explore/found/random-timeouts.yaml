# `explore` found `random-timeouts` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, check_quorum: false, spare: [m4, m5]}}
without: [random-timeouts]
timeline:
  - {at: 5s, change_members: m1, add: [m4, m5], drop: [m1, m3]}
seed: 60
duration: 20s
checks: invariants
