# Rule:   A server votes for at most one candidate in a term, even if it restarts in between.
# Source: Raft paper, section 5.2; etcd raft.go, Step and loadState
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 500ms, crash: m1, how: process, for: 1s}
  - {at: 1s, campaign: m2}
  - {at: 1170ms, partition: m2, direction: out, for: 2s}  # m2 gets the vote of m3, but nobody hears that it won
  - {at: 1500ms, crash: m3, how: process, for: 200ms}
  - {at: 2s, campaign: m1}
expect:
  - {node: m3, term: 3, at: 1900ms}
  - {node: m1, term: 3, at: 2500ms}
  - {node: m2, role: leader, at: 2500ms}
  - {leader_changes: 1, until: 3s}
