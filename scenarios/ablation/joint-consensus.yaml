# Question: why can a group not go from its old members to its new ones in one step?
# Expect:   s1 and s2 are replaced by s4 and s5. s3 knows that this is committed and goes on with s4 and s5; s1 and s2 do
#           not, and are still two of three. Each side has a majority, and the two have no server in common.
# Source:   Raft section 6, Figure 10.
without: [joint-consensus]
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
