# Question: does PreVote guarantee that Raft makes progress?
# Expect:   no: s2 hears the old leader s4, which has lost its quorum, and so denies s1 and s3 the vote that would replace it.
# Source:   Howard and Abraham, "Raft does not guarantee liveness in the face of network faults" (2020), example 2.
#           `swarmsim experiment V5` adds PreVote and CheckQuorum.
duration: 61s
cluster:
  managers: [s4, s1, s2, s3, s5]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, pre_vote: true, check_quorum: false, fsync: 0s}
  probes: exact
without: [empty-entry]      # as in the basic algorithm, a new leader does not append an empty entry
timeline:
  - {at: 0s, crash: s5}
  - {at: 1s, partition: s1, peers: [s4, s5], name: cut}          # what is left: 1-2, 1-3, 2-3, 2-4
  - {at: 1s, partition: s2, peers: s5}
  - {at: 1s, partition: s3, peers: [s4, s5]}
  - {at: 1s, partition: s4, peers: s5}
expect:
  - {leader: s4, from: cut}                                     # s4 still acts as leader, but cannot commit
  - {leader_changes: 0, from: cut}
  - {convergence: waived}
