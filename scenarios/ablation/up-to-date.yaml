# Question: why does a server vote only for a candidate whose log is up to date?
# Expect:   s1 and s2 commit an entry while s3 is cut off. s1 dies; s3 asks first, gets the vote of s2, and leads
#           without what was committed.
# Source:   Raft Figure 2, RequestVote rule 2; section 5.4.1.
without: [up-to-date]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 500ms, partition: s3, for: 1s}
  - {at: 1s, propose: s1}
  - {at: 1300ms, crash: s1}
  - {at: 2s, campaign: s3}
expect:
  - {violates: raft safety}
  - {convergence: waived}
