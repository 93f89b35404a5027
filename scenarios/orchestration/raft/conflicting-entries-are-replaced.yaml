# Rule:   A follower accepts entries only after one that matches the leader's log, and drops those that conflict.
# Source: Raft paper, section 5.3; etcd log.go, maybeAppend
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, partition: m1, for: 1100ms}
  - {at: 1100ms, propose: m1, value: lost, entries: 3}
  - {at: 1200ms, campaign: m2}
  - {at: 1500ms, propose: m2, value: a}
  - {at: 2s, campaign: m3}  # its first entry follows an index at which m1 has a different entry
expect:
  - {node: m1, log: [lost, lost, lost], at: 2s}
  - {node: managers, log: [a], at: 3s}
  - {node: managers, committed: [a]}
