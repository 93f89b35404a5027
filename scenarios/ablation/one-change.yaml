# Question: why does a leader allow only one membership change at a time?
# Expect:   s1 adds s4 and s5 at once. A majority of three commits both, so that for s1 there are five members now, of
#           whom s1, s4 and s5 are a majority. s2 and s3 have not heard of that: to them there are three members, of whom
#           the two are a majority. Each side commits an entry of its own at the same index.
# Source:   Raft dissertation, section 4.1; etcd raft/raft.go, pendingConfIndex.
without: [one-change]
duration: 4s
cluster:
  managers: [s1, s2, s3, s4, s5]
  only: raft
  network: {latency: 50ms}
  raft: {spare: [s4, s5], check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, change_members: s1, add: s4}
  - {at: 1s, change_members: s1, add: s5}
  - {at: 1080ms, partition: [s2, s3]}           # they have acknowledged both changes, but not learned that they are committed
  - {at: 2s, propose: s1}
  - {at: 2s, campaign: s2}
expect:
  - {violates: raft safety}
  - {convergence: waived}
