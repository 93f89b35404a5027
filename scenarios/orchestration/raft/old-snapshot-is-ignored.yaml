# Rule:   A follower ignores a delayed snapshot that is older than what it has committed.
# Source: Raft paper, section 7; etcd raft.go, restore
checks: all
cluster:
  managers: 3
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, check_quorum: false, fsync: 0s}
  swarm: {snapshot_interval: 3, log_entries_for_slow_followers: 0}
timeline:
  - {at: 500ms, partition: m3, for: 1500ms}
  - {at: 1s, propose: m1, value: a, entries: 4}
  - {at: 2100ms, propose: m1, value: b}  # m3 rejects this entry, so m1 sends a snapshot
  - {at: 2150ms, delay: m1, peers: m3, direction: out, by: 5s, for: 250ms}
  - {at: 3s, propose: m1, value: c, entries: 3}
expect:
  - {node: m3, committed: [a, a, a, a, b, c, c, c], from: 7s, until: 8s}
