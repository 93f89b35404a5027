# Question: why does a heartbeat announce only commits that the follower is known to have?
# Expect:   s1, cut off, has two entries that nobody else has, where s2 and s3 have committed two of theirs. The first
#           that s1 hears of s2, leader since, is a heartbeat, which names no entry to compare, and a commit index: s1
#           commits its own.
# Source:   etcd/raft sendHeartbeat; Raft Figure 2, AppendEntries rule 5.
without: [commit-matched-only]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, partition: s1, for: 1s}
  - {at: 1100ms, propose: s1, entries: 2}
  - {at: 1200ms, campaign: s2}
  - {at: 1500ms, propose: s2}
expect:
  - {violates: raft safety}
  - {convergence: waived}
