# Rule:   A leader answers a read only after it has committed an entry in its term, and a majority has confirmed it.
# Source: Raft thesis, section 6.4; etcd raft.go, stepLeader and sendMsgReadIndexResponse
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, propose: m1, value: a}
  - {at: 1080ms, partition: m1, for: 3s}  # only m1 learns that the entry is committed
  - {at: 2s, campaign: m2}
  - {when: {leader: m2}, read: m2, name: early}  # `raft safety` fails if the answer lacks the entry
  - {at: 2500ms, propose: m2, value: b}
  - {at: 3s, read: m1, refused: deadline}
  - {at: 3s, read: m3}
expect:
  - {node: m1, committed: [a], at: early}
  - {node: m2, committed: [], at: early}
  - {node: m1, role: leader, at: 3s}
  - {node: m2, committed: [a, b], at: 3s}
