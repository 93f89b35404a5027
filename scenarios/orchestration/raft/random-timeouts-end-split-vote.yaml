# Rule:   Election timeouts are random, so servers that split the vote do not keep splitting it.
# Source: Raft paper, section 5.2; etcd raft.go, resetRandomizedElectionTimeout
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 5ms}
  raft: {tick: clock, election: 1s..2s, heartbeat: 500ms, check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, crash: m1}
  - {at: 1100ms, campaign: m2}
  - {at: 1100ms, campaign: m3}
expect:
  - {node: [m2, m3], role: candidate, at: 2s}
  - {leader: [m2, m3], within: 10s, after: crash}
