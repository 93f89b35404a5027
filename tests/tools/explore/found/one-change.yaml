# `explore` found `one-change` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, check_quorum: false, spare: [m4, m5]}}
without: [one-change]
timeline:
  - {at: 3s, change_members: m1, add: m4}
  - {at: 3s, change_members: m1, drop: [m2, m3]}
seed: 6
checks: invariants
