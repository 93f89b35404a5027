# Question: why must a vote survive a restart?
# Expect:   s3 votes for s2, restarts, and has forgotten that it voted. Asked by s1 in the same term, it votes again,
#           and the term has two leaders.
# Source:   Raft Figure 2, Persistent state; section 5.2.
without: [persist-vote]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 500ms, crash: s1, how: process, for: 1s}
  - {at: 1s, campaign: s2}
  - {at: 1170ms, partition: s2, direction: out}       # s2 gets the vote of s3, but its first entry reaches no server
  - {at: 1500ms, crash: s3, how: process, for: 200ms}
  - {at: 2s, campaign: s1}
expect:
  - {violates: raft safety}
  - {convergence: waived}
