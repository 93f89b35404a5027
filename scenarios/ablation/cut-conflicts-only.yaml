# Question: why does a follower truncate its log only at a conflicting entry, and not at the end of each message?
# Expect:   The message with the first entry is late; the one with the second cannot be appended without it, so s1 sends
#           both again, s2 acknowledges them, and s1 commits. Then the late message arrives. A follower that ends its log
#           with what it brings has lost an entry that is committed, and may be elected without it.
# Source:   Raft Figure 2, AppendEntries rule 3. SwarmKit's streams are ordered, but the paper's messages may be reordered.
without: [cut-conflicts-only]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 50ms}
  raft: {transport: datagrams, heartbeat: 5s, check_quorum: false, fsync: 0s}
timeline:
  - {at: 900ms, partition: s3, for: 1s}
  - {at: 1s, delay: s1, peers: s2, direction: out, by: 170ms, for: 10ms}
  - {at: 1s, propose: s1}
  - {at: 1020ms, propose: s1}
  - {at: 1221ms, crash: s1}                          # s1 has committed both entries
  - {at: 2s, campaign: s2}
expect:
  - {violates: raft safety}
  - {convergence: waived}
