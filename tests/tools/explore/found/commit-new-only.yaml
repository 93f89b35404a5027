# `explore` found `commit-new-only` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, raft: {transport: datagrams, check_quorum: false, pre_vote: true, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true}}
without: [commit-new-only]
timeline:
  - {at: 3s, campaign: m2}
  - {at: 6s, partition: m2, for: 1s}
  - {at: 6s, propose: m2}
seed: 177
checks: invariants
