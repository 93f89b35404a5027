# `explore` found `write-lost-when-the-disk-fills` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, fsync: 20ms..200ms, spare: [m4, m5]}}
timeline:
  - {at: 23453ms, disk: leader, is: full, for: 232ms}
  - {at: 23448ms, propose: leader, entries: 3}
seed: 2
checks: invariants
