# Rule:   A new leader appends an empty entry, and commits entries of earlier terms only together with it.
# Source: Raft paper, sections 5.4.2 and 8; etcd raft.go, becomeLeader and maybeCommit
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {batch: false, transport: datagrams, check_quorum: false, fsync: 0s}
timeline:
  - {at: 900ms, partition: m1, for: 1s}
  - {at: 1s, propose: m1, value: a}
  - {at: 1100ms, crash: m1, how: process, for: 500ms}
  - {at: 2s, campaign: m1}
  # The followers get the old entry, but not yet the empty one.
  - {when: {node: m2, log: [a]}, wait: 10ms, partition: m1, direction: out, for: 1s, name: cut}
expect:
  - {node: managers, log: [a], at: cut.end}
  - {node: managers, committed: [], at: cut.end}
  - {node: managers, committed: [a]}
