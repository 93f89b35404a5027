# `explore` found `entry-applied-again-is-blamed` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, batch: false, empty_probes: true, spare: [m2, m3, m4, m5]}}
timeline:
  - {at: 10s, delay: leader, for: 60000ms, by: 13427ms}
  - {at: 10s, change_members: m1, add: m2}
  - {at: 20s, propose: m1}
  - {at: 30s, crash: leader, for: 3s}
seed: 1178
checks: invariants
