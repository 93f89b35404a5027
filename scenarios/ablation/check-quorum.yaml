# Question: why does a leader step down when it cannot reach a majority?
# Expect:   s1 cannot hear the others, and leads on for as long as that lasts: it takes requests that it cannot commit,
#           and its heartbeats keep the others from electing a leader that can. With the rule it is a follower after 300
#           ms.
# Source:   Raft thesis section 6.2; etcd/raft CheckQuorum.
without: [check-quorum]
duration: 4s
cluster:
  managers: [s1, s2, s3]
  only: raft
  network: {latency: 5ms}
  raft: {rules: paper, tick: clock, election: 150ms..300ms, heartbeat: 50ms, fsync: 0s}
timeline:
  - {at: 1s, partition: s1, direction: in}
expect:
  - {leader: s1, from: partition}
  - {convergence: waived}
