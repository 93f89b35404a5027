# `explore` found `cut-conflicts-only` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 3, only: raft, raft: {transport: datagrams, pre_vote: true, batch: false, empty_probes: true}}
without: [cut-conflicts-only]
timeline:
  - {at: 68s, change_members: m1, add: m2, drop: m3}
  - {at: 68253ms, propose: leader, entries: 4}
seed: 44
checks: invariants
