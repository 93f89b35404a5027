# Question: what if the only server with a quorum lacks an entry that others have?
# Expect:   no leader until the links are mended, with any variant of Raft: nobody votes for s1, and nobody else has a quorum.
# Source:   Omni-Paxos (EuroSys 2023), the constrained election. `swarmsim experiment V5` adds and removes PreVote and CheckQuorum.
duration: 61s
cluster:
  managers: [s3, s1, s2, s4, s5]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, pre_vote: true, fsync: 0s, behind: {s1: 1, s4: 1}}
  probes: exact
without: [empty-entry]      # as in the basic algorithm, a new leader does not append an empty entry
timeline:
  - {at: 0s, partition: s3, peers: nodes, name: cut}             # what is left: 1-2, 1-4, 1-5
  - {at: 0s, partition: s2, peers: [s4, s5]}
  - {at: 0s, partition: s4, peers: s5}
expect:
  - {leader: none, from: cut + 1s}
  - {leader_changes: 0, from: cut, nothing_happens: true}
  - {convergence: waived}
