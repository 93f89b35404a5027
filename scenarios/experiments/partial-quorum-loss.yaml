# Question: what if only one server still has a quorum, and it is not the leader?
# Expect:   with PreVote alone nothing: s1 hears the old leader s3 and asks for no votes, the others cannot win.
# Source:   Omni-Paxos (EuroSys 2023), the quorum-loss scenario. `swarmsim experiment V5` adds and removes PreVote and CheckQuorum.
duration: 61s
cluster:
  managers: [s3, s1, s2, s4, s5]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, pre_vote: true, check_quorum: false, fsync: 0s}
  probes: exact
without: [empty-entry]      # as in the basic algorithm, a new leader does not append an empty entry
timeline:
  - {at: 1s, partition: s2, peers: [s3, s4, s5], name: cut}      # what is left: a star around 1
  - {at: 1s, partition: s3, peers: [s4, s5]}
  - {at: 1s, partition: s4, peers: s5}
expect:
  - {leader: s3, from: cut}                                     # s3 still acts as leader, but cannot commit
  - {leader_changes: 0, from: cut}
  - {convergence: waived}
