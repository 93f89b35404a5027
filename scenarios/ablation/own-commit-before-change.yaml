# Question: why must a new leader commit an entry of its own term before it changes the members?
# Expect:   s1 appends "add s4", which reaches nobody, restarts, is elected again and appends "add s5" at once, not
#           knowing whether the change that it inherited will be committed. Both are, together; to s1 there are five
#           members now, to s2 and s3 still three. Each side commits an entry of its own at the same index. This mistake
#           was in the dissertation, and was found a year after it.
# Source:   Ongaro, "bug in single-server membership changes" (raft-dev, 2015); etcd raft/raft.go, becomeLeader.
without: [own-commit-before-change]
duration: 6s
cluster:
  managers: [s1, s2, s3, s4, s5]
  only: raft
  network: {latency: 50ms}
  raft: {spare: [s4, s5], check_quorum: false, fsync: 0s}
timeline:
  - {at: 900ms, partition: s1, for: 1s, name: alone}
  - {at: 1s, change_members: s1, add: s4}
  - {at: 1100ms, crash: s1, for: 500ms, how: process}
  - {at: 2s, campaign: s1, name: again}
  - {at: again, when: {leader: s1}, change_members: s1, add: s5, name: change}
  - {at: change + 180ms, partition: [s2, s3]}   # they have acknowledged both changes
  - {at: change + 1s, propose: s1}
  - {at: change + 1s, campaign: s2}
expect:
  - {violates: raft safety}
  - {convergence: waived}
