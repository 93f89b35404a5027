# Rule:   A leader steps down within two election timeouts when it hears from no majority, and stays while it does.
# Source: Raft thesis, section 6.2; etcd raft.go, stepLeader
checks: all
cluster: {managers: 3, only: raft}
timeline:
  - {at: 1s, crash: m3}
  - {at: 25s, partition: m1, direction: in, for: 22s}
expect:
  - {node: m1, role: leader, until: partition + 9s}
  - {node: m1, role: follower, reached_within: 21s, after: partition}
