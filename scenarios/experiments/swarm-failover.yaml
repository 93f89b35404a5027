# Question: how long is a swarm without a leader when the leader's process is killed?
# Expect:   the median is 12.3 s. The minimum is 8 s, because a follower waits 10 to 19 ticks of 1 s after the last heartbeat.
# Source:   SwarmKit manager/state/raft; twenty failovers of a real cluster, which `swarmsim experiment V6` compares against.
duration: 130s
cluster:
  managers: 3
  workers: 1
timeline:
  - {at: 10s..20s, crash: leader, how: process}
expect:
  - {leader: none, from: crash, until: crash + 7s}
  - {leader: any, within: 8s..100s, after: crash}
