# Rule:   A leader that sees a higher term becomes a follower, and refuses proposals.
# Source: Raft paper, section 5.1; etcd raft.go, Step
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, partition: m1, for: 1s}
  - {at: 1s, campaign: m2}
  - {at: 4s, propose: m1, value: a, refused: leader}
  - {at: 4s, propose: m2, value: b}
expect:
  - {node: [m1, m2], role: leader, at: 1900ms}
  - {node: m1, role: follower, at: 4s}
  - {node: m1, term: 3, at: 4s}
  - {node: managers, committed: [b]}
