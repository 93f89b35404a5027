# Question: why does a joint configuration need a majority of the old members as well as of the new?
# Expect:   s1 and s2 are to be replaced by s4 and s5. s3 is in the joint configuration, in which it asks s3, s4 and s5
#           alone, and so it commits. s1 and s2 do not know that there is a joint configuration, and are two of three.
# Source:   Raft section 6, Figure 11.
without: [joint-majorities]
duration: 4s
cluster:
  managers: [s3, s1, s2, s4, s5]
  only: raft
  network: {latency: 50ms}
  raft: {spare: [s4, s5], check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, change_members: s3, add: [s4, s5], drop: [s1, s2]}
  - {at: 1080ms, partition: [s1, s2]}           # they have acknowledged the change, but not learned that it is committed
  - {at: 2s, propose: s3}
  - {at: 2s, campaign: s1}
expect:
  - {violates: raft safety}
  - {convergence: waived}
