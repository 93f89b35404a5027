# `explore` found `joint-majorities` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, check_quorum: false}}
without: [joint-majorities]
timeline:
  - {at: "1.2s", campaign: m3}
  - {at: 2s, change_members: m3, drop: [m3, m1]}
  - {at: "2.1s", crash: m3, for: 640ms}
seed: 32
checks: invariants
