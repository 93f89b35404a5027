# Rule:   An entry that only two of four servers have stored is not committed.
# Source: Raft paper, section 5.3; etcd quorum/majority.go, CommittedIndex
checks: all
cluster: {managers: 4, only: raft}
timeline:
  - {at: 1s, partition: [m3, m4], for: 2s}
  - {at: 1.5s, propose: m1, value: a}
expect:
  - {node: m2, log: [a], at: 2.5s}
  - {node: m1, committed: [], until: partition.end}
  - {node: m1, committed: [a]}
