# `explore` found `log-matching` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, check_quorum: false}}
without: [log-matching]
timeline:
  - {at: 900ms, delay: leader, for: 60000ms, by: 2070ms}
  - {at: 900ms, change_members: m1, drop: m3}
  - {at: 1s, campaign: m3}
  - {at: 2s, crash: m3, for: 600ms}
seed: 32
checks: invariants
