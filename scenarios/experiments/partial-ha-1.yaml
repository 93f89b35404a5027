# Question: can poorly connected servers keep the others from working?
# Expect:   yes: s4 and s5 do not hear the leader s3 or its successors, and depose one after the other, 100 times a minute.
# Source:   Howard and Abraham, "Raft does not guarantee liveness in the face of network faults" (2020), example 1.
#           `swarmsim experiment V5` adds PreVote and CheckQuorum.
duration: 61s
cluster:
  managers: [s3, s1, s2, s4, s5]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, check_quorum: false, fsync: 0s}
  probes: exact
without: [empty-entry]      # as in the basic algorithm, a new leader does not append an empty entry
timeline:
  - {at: 1s, partition: s1, peers: [s4, s5], name: cut}          # what is left: 1-2, 1-3, 2-3, 2-4, 3-5
  - {at: 1s, partition: s2, peers: s5}
  - {at: 1s, partition: s4, peers: [s3, s5]}
expect:
  - {leader_changes: 60.., from: cut}
  - {convergence: waived}
