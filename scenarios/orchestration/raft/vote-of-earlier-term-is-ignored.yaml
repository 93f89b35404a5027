# Rule:   A vote that was given in an earlier term does not count in the current election.
# Source: Raft paper, section 5.1; etcd raft.go, Step
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, check_quorum: false, fsync: 0s}
timeline:
  - {at: 500ms, partition: m2, peers: m3, for: 2500ms}
  - {at: 1s, campaign: m2}
  - {at: 1140ms, delay: m1, peers: m2, direction: out, by: 1s, for: 20ms}  # holds up the vote for term 3
  - {at: 1160ms, partition: m2, peers: m1, for: 1840ms}
  - {at: 1200ms, campaign: m2}
  - {at: 1300ms, campaign: m3}
  - {at: 1600ms, campaign: m3}
expect:
  - {node: managers, term: 4, at: 2900ms}
  - {node: m2, role: candidate, at: 2900ms}
  - {node: m3, role: leader, at: 2900ms}
  - {node: m2, role: follower, at: 5s}  # a candidate gives up when it hears from the leader of its term
