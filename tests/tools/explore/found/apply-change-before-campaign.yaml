# `explore` found `apply-change-before-campaign` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, check_quorum: false, spare: [m4, m5]}}
without: [apply-change-before-campaign]
timeline:
  - {at: 700ms, change_members: m1, drop: m1}
seed: 6
checks: invariants
