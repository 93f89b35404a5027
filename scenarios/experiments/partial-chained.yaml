# Question: what if the servers are connected in a chain, with the leader at one end?
# Expect:   the two ends depose each other for ever, 230 times a minute.
# Source:   Omni-Paxos (EuroSys 2023), the chained scenario. `swarmsim experiment V5` adds PreVote and CheckQuorum.
duration: 61s
cluster:
  managers: [s2, s1, s3]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, check_quorum: false, fsync: 0s}
  probes: exact
without: [empty-entry]      # as in the basic algorithm, a new leader does not append an empty entry
timeline:
  - {at: 1s, partition: s2, peers: s3, name: cut}                # what is left: 1-2, 1-3
expect:
  - {leader_changes: 120.., from: cut}
  - {convergence: waived}
