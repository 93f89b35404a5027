# Question: why does a server vote only once per term?
# Expect:   s3 votes for s2 and, asked by s1 in the same term, for s1, too. Each has a majority of three, and the term
#           has two leaders.
# Source:   Raft Figure 2, RequestVote rule 2; section 5.2.
without: [one-vote]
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
  - {at: 2s, campaign: s1}
expect:
  - {violates: raft safety}
  - {convergence: waived}
