# Question: why does a follower ignore a snapshot that is older than what it has committed?
# Expect:   s3 was cut off, and s1 has compacted its log since. The snapshot that s1 sends is on its way for so long that s1
#           counts it as lost and sends the next, a newer one. s3 goes on from there; then the first arrives. A server that
#           takes it has lost what it applied since (and dies of the contradiction).
# Source:   Raft section 7, Figure 13, rule 7 (etcd raft.go restore). SwarmKit's streams keep their order.
without: [newer-snapshot-only]
duration: 9s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, check_quorum: false, fsync: 0s}
  swarm: {snapshot_interval: 5, log_entries_for_slow_followers: 0}
timeline:
  - {at: 500ms, partition: s3, for: 1500ms}
  - {at: 1s, propose: s1, entries: 10}
  - {at: 2100ms, propose: s1}                          # s3 rejects this entry, so s1 sends a snapshot
  - {at: 2150ms, delay: s1, peers: s3, direction: out, by: 5s, for: 250ms}
  - {at: 3s, propose: s1, entries: 10}
expect:
  - {violates: raft safety}
  - {convergence: waived}
