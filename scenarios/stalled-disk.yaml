# Question: what happens to a leader whose disk hangs?
# Expect:   its Raft loop blocks, including CheckQuorum, so it stays in the leader role while the others elect a new leader. An
#           agent connected to it notices nothing, so its node is marked DOWN and its tasks run twice until the disk recovers.
# Source:   etcd issue 13527 (two leaders while the disk is stalled); SwarmKit manager/state/raft/raft.go `Run`.
cluster:
  managers: 3
  workers: 3
  nodes: {m1..m3: {availability: drain}}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
    x-sim: {pull: 1s, start: 200ms}
timeline:
  - {at: steady + 5s, disk: leader, is: stalled, for: 60s}
  - {at: disk + 1s, scale: web, replicas: 8, via: m1, name: in-vain, refused: context deadline exceeded}
expect:
  - {leader: [m2, m3], within: 45s, after: in-vain}
  - {node: m1, state: ready, within: 30s, after: disk.end}
  - {service: web, running: 6, from: disk.end + 30s}
