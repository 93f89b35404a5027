# Rule:   An entry is committed only when a majority has written it to disk.
# Source: Raft paper, Figure 2; SwarmKit manager/state/raft/raft.go, Run; etcd raft.go, maybeCommit
checks: all
cluster:
  managers: 4
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 500ms, disk: [m3, m4], is: stalled, for: 1500ms}
  - {at: 1s, propose: m1, value: a}
expect:
  - {node: [m1, m2], log: [a], at: 1900ms}
  - {node: managers, committed: [], at: 1900ms}
  - {node: managers, committed: [a], at: 3s}
