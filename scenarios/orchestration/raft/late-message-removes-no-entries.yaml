# Rule:   A delayed message with entries that a follower already has does not remove the entries after them.
# Source: Raft paper, section 5.3; etcd log.go, maybeAppend
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, heartbeat: 5s, fsync: 0s}
timeline:
  - {at: 900ms, partition: m3, for: 1s}
  - {at: 1s, delay: m1, peers: m2, direction: out, by: 170ms, for: 10ms}
  - {at: 1s, propose: m1, value: a}
  - {at: 1020ms, propose: m1, value: b}  # m2 rejects it, so m1 sends both entries again
expect:
  - {node: m2, log: [], at: 1100ms}
  - {node: m2, log: [a, b], from: 1200ms}
  - {node: managers, committed: [a, b]}
