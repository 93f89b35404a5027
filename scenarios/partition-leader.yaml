# Question: can there be two leaders when the leader is partitioned from the others?
# Expect:   not in the same term. The old leader steps down after 10 to 20 s without a quorum, and the others elect a new one.
# Source:   Raft section 5.2; etcd CheckQuorum; SwarmKit manager/state/raft.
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
  - {at: steady + 5s, partition: leader, for: 60s}
  - {at: partition + 50s, scale: web, replicas: 9, via: m2}
expect:
  - {leader: [m2, m3], within: 45s, after: partition}
  # Usually no container is affected. With some seeds (36 and 50 of 1 to 60), a worker keeps trying m1 for half a minute
  # and is marked DOWN too. Its two tasks then run twice until it reconnects.
  - {service: web, running: 6..8, from: partition, until: scale}
  - {service: web, running: 9, within: 20s, after: scale}
  - {leader_changes: 1..2}
  - {node: m1, role: leader, at: partition + 9s}
  - {node: m1, role: follower, reached_within: 25s, after: partition}
