# Question: what is PreVote for, which SwarmKit leaves off?
# Expect:   the group has it on, and s3, cut off for a second, would ask before it raises its term, and be told no.
#           Without the rule it raises its term, refuses its leader's messages when it is back, and costs the group an
#           election.
# Source:   Raft thesis section 9.6; etcd/raft PreVote.
without: [pre-vote]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 5ms}
  raft: {tick: clock, election: 150ms..300ms, heartbeat: 50ms, pre_vote: true, fsync: 0s}
timeline:
  - {at: 1s, partition: s3, for: 1s}
expect:
  - {node: s3, term: 3.., at: 1.9s}
  - {leader_changes: 1..}
  - {convergence: waived}
