# Question: why are election timeouts randomized?
# Expect:   the servers miss their leader together, so all are candidates together, each with its own vote, and again
#           after every timeout, for ever. With timeouts of 150 to 300 ms one of them is first.
# Source:   Raft section 5.2; recommended there as simpler than ranking candidates.
without: [random-timeouts]
duration: 4s
cluster:
  managers: [s1, s2, s3, s4, s5]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, check_quorum: false, fsync: 0s}
timeline:
  - {at: 1s, crash: s1}
expect:
  - {leader: none, from: crash, until: crash + 2500ms}
  - {convergence: waived}
