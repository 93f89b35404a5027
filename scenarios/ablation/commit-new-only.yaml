# Question: why does a follower commit no further than the last entry that its leader has just sent?
# Expect:   s1, cut off, has two entries that nobody else has, where s2 and s3 have committed two of theirs. s2 asks s1
#           where their logs agree, with no entries and with its commit index: s1 commits its own.
# Source:   Raft Figure 2, AppendEntries rule 5; thesis 3.5.
without: [commit-new-only]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 50ms}
  raft: {empty_probes: true, transport: datagrams, check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, partition: s1, for: 1s}
  - {at: 1100ms, propose: s1, entries: 2}
  - {at: 1200ms, campaign: s2}
  - {at: 1500ms, propose: s2}
expect:
  - {violates: raft safety}
  - {convergence: waived}
