# Question: how does a manager come back after losing its whole disk?
# Expect:   its engine is no longer in a swarm. It joins with a token, as a new node and a new Raft member. The old ones remain,
#           unreachable, and the old member counts toward the quorum (three of four) until its node is demoted and removed.
# Source:   SwarmKit node/node.go, manager/state/raft/raft.go `Join`, manager/role_manager.go; Docker's swarm admin guide.
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: m3, for: 20s, name: away}
  - {at: away + 1s, wipe: m3, what: swarm}
  - {at: away.end + 10s, join: m3, as: manager, availability: drain}
  - {at: join.end + 20s, demote: m3}
  - {at: demote.end + 20s, remove_node: m3}
  - {at: remove_node.end + 10s, crash: m2, name: one-of-three}
  - {at: one-of-three + 60s, scale: web, replicas: 6}
expect:
  - {service: web, running: 6, within: 5s, after: scale}
  - {leader_changes: 0}
