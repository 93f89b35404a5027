# Rule:   A leader refuses a membership change until it has applied the previous one, even one that it inherited.
# Source: Raft thesis, section 4.1; etcd raft.go, stepLeader and becomeLeader
checks: all
cluster:
  managers: 5
  only: raft
  network: {latency: 50ms}
  raft: {spare: [m4, m5], check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, change_members: m1, add: m4}
  - {at: 1010ms, change_members: m1, add: m5, refused: unapplied conf change}
  - {at: 1020ms, crash: m1, how: process, for: 2s}  # the followers get the first change, but it is not committed
  - {at: 2s, campaign: m2}
  - {when: {leader: m2}, change_members: m2, add: m5, refused: unapplied conf change}
  - {at: 3s, propose: m2, value: a}
  - {at: 5s, change_members: m2, add: m5}
expect:
  - {node: m2..m4, committed: [a], at: 5s}
  - {node: m5, log: [], at: 5s}
  - {node: managers, committed: [a]}
