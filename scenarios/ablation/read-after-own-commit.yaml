# Question: why does a new leader answer reads only when an entry of its own term is committed?
# Expect:   s1 commits an entry and is cut off before the others hear of that. s2 has the entry and is elected, but does
#           not know yet that it is committed. Asked to read right then, it answers as of the entry before: its client
#           sees less than one that had its answer from s1.
# Source:   Raft section 8; dissertation, section 6.4, step 1.
without: [read-after-own-commit]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 50ms}
  raft: {check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, propose: s1}
  - {at: 1080ms, partition: s1, direction: out} # s2 and s3 have the entry, but have not learned that it is committed
  - {at: 2s, campaign: s2}
  - {at: 2s, when: {leader: s2}, read: s2}
expect:
  - {violates: raft safety}
  - {convergence: waived}
