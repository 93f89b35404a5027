# `explore` found `one-vote` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, check_quorum: false, spare: [m4, m5]}}
without: [one-vote]
timeline:
  - {at: 730ms, change_members: m1, drop: m1}
  - {at: "1.1s", campaign: m3}
  - {at: 1148ms, crash: m2, for: 50ms}
seed: 6
checks: invariants
