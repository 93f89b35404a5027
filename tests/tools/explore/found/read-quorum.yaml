# `explore` found `read-quorum` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, batch: false}}
without: [read-quorum]
timeline:
  - {at: "1.9s", partition: m1, for: 850ms}
  - {at: "2.1s", campaign: m5}
  - {at: "2.8s", read: m1}
seed: 18
checks: invariants
