# Question: why does a server refuse to vote while it hears from its leader?
# Expect:   s2 and the leader cannot hear each other, but both hear s3. s2 asks s3 for its vote, and gets it, although
#           s3 has a leader that works. With the rule s3 does not even look at the request, and s1 leads throughout.
# Source:   Raft thesis section 4.2.3; etcd/raft CheckQuorum (inLease).
without: [lease]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 5ms}
  raft: {tick: clock, election: 150ms..300ms, heartbeat: 50ms, fsync: 0s}
timeline:
  - {at: 1s, partition: s2, peers: s1}
expect:
  - {leader_changes: 1..}
  - {convergence: waived}
