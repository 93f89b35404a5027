# Rule:   A candidate gets no vote if its log ends in an earlier term than the voter's, or in the same term but sooner.
# Source: Raft paper, section 5.4.1; etcd log.go, isUpToDate
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, check_quorum: false, fsync: 0s}
timeline:
  - {at: 500ms, partition: m3, for: 1s}
  - {at: 1s, propose: m1, value: a}
  - {at: 1300ms, partition: m1, for: 500ms}
  - {at: 1400ms, propose: m1, value: lost, entries: 3}
  - {at: 1500ms, crash: m1, how: process, for: 2400ms}
  - {at: 2s, campaign: m3}  # its log is shorter
  - {at: 3s, campaign: m2}
  - {at: 3800ms, partition: m2, for: 2200ms}
  - {at: 4s, campaign: m1, times: 3, every: 400ms}  # its log is longer, but older
expect:
  - {leader_changes: 0, until: 3s}
  - {node: m2, role: leader, at: 3500ms}
  - {node: [m1, m3], term: 5, at: 5500ms}
  - {leader_changes: 1, until: 6s}
  - {node: managers, committed: [a]}
