# `explore` found `empty-entry` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, check_quorum: false, spare: [m4, m5]}}
without: [empty-entry]
timeline:
  - {at: 700ms, change_members: m1, drop: m1}
  - {at: 6s, crash: m1, for: 50ms}
seed: 6
checks: invariants
