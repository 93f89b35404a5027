# Question: what happens to a healthy group when a partitioned follower rejoins it (github:etcd-io/etcd#9241)?
# Expect:   it has raised its term meanwhile and refuses its leader's messages; the leader steps down, and one more
#           election follows. (PreVote, which SwarmKit leaves off, is the remedy.)
# Source:   Raft thesis section 9.6; fix github:etcd-io/etcd#9352.
duration: 180s
cluster: {managers: 3, workers: 1}
timeline:
  - {at: 5s, partition: m3, for: 45s}
expect:
  - {leader_changes: 0, until: partition.end}
  - {leader: none, from: partition.end + 30s, until: partition.end + 31s}   # the connections with m3 back off first
  - {leader_changes: 1, from: partition.end}
