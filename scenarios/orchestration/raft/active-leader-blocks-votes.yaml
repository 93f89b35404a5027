# Rule:   A server ignores requests for its vote for one election timeout after it last heard from its leader.
# Source: Raft thesis, section 4.2.3; etcd raft.go, Step
checks: all
cluster: {managers: 3, only: raft, raft: {election: 10s..10m}}
timeline:
  - {at: 500ms, partition: m2, peers: m1, for: 3s}
  - {at: 1s, campaign: m2}
  - {at: 6s, campaign: m1}
  - {at: 7s, crash: m1}
  - {at: 19s, campaign: m2, times: 2, every: 500ms}  # twice, in case m3 has just timed out too
expect:
  - {node: m2, role: candidate, at: 3s}
  - {node: m3, term: 2, at: 3s}
  - {node: m1, role: leader, at: 3s}
  - {node: m1, role: follower, at: 5900ms}  # m2 can rejoin only by answering a heartbeat with its higher term
  - {leader: [m2, m3], at: 20s}
