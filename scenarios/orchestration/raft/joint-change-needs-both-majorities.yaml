# Rule:   Until a change of several members has ended, commits and elections need both an old and a new majority.
# Source: Raft paper, section 6; etcd raft.go, applyConfChange; etcd quorum/joint.go, CommittedIndex and VoteResult
checks: all
cluster:
  managers: 5
  only: raft
  network: {latency: 50ms}
  raft: {spare: [m4, m5], check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, change_members: m1, add: [m4, m5], drop: [m2, m3]}
  - {at: 1080ms, partition: [m2, m3], for: 2s}  # they have acknowledged the start of the change, but not its end
  - {at: 2s, propose: m1, value: a}
  - {at: 2500ms, campaign: m4}
  - {at: 4s, campaign: m1}
  - {at: 6s, crash: [m2, m3]}
  - {at: 6100ms, propose: m1, value: b}
expect:
  - {node: [m1, m4, m5], log: [a], at: 3s}
  - {node: m1, committed: [], at: 3s}
  - {node: m4, role: candidate, at: 3s}
  - {node: [m1, m4, m5], committed: [a, b], at: 7s}
