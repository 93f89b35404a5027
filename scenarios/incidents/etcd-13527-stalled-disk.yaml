# Question: what happens to a leader whose disk hangs (github:etcd-io/etcd#13527)?
# Expect:   it sends no heartbeats while it waits for its disk, so the others elect a new leader. For a while, two
#           managers act as leader, in different terms. The old leader commits nothing.
# Source:   SwarmKit manager/state/raft (saveToStorage in the same loop as the ticks).
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, disk: m1, is: stalled, for: 60s}
  - {at: disk + 1s, kill: web.1}                             # gives the leader something to write
expect:
  - {leader: [m2, m3], within: 9s..45s, after: disk}         # ten ticks after the last heartbeat, sent up to 1 s earlier
  - {leader_changes: 1..2}
  - {service: web, running: 3, from: kill + 1s, until: kill + 10s}
