# Rule:   A follower commits only entries that are known to match the leader's, whatever the leader has committed.
# Source: Raft paper, Figure 2; etcd raft.go, sendHeartbeat; etcd log.go, maybeAppend
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {empty_probes: true, transport: datagrams, check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, partition: m1, for: 1s}  # afterwards m1 gets a heartbeat, and then a probe without entries
  - {at: 1100ms, propose: m1, value: lost, entries: 2}
  - {at: 1200ms, campaign: m2}
  - {at: 1500ms, propose: m2, value: a}
expect:
  - {node: m1, log: [lost, lost], at: 2s}
  - {node: m1, committed: [], at: 2s}
  - {node: managers, committed: [a]}
