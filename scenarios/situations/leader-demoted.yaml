# Question: can the leader be demoted, and promoted again?
# Expect:   yes. It transfers leadership immediately, and becomes a worker as soon as the new leader has removed it from
#           Raft. Its tasks keep running. When it is promoted, it joins as a new member.
# Source:   SwarmKit manager/role_manager.go, node/node.go.
duration: 90s
cluster: {managers: 3, workers: 2}
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
    x-sim: {pull: 0s, start: 0s}
timeline:
  - {at: 200ms, create: web}
  - {at: 2.5s, demote: m1}
  - {at: 45s, promote: m1}
expect:
  - {leader: [m2, m3], from: demote + 1s}
  - {leader_changes: 1, from: demote}
  - {service: web, running: 6, from: create + 1s}
  - {node: nodes, state: ready, within: 10s, after: demote}
  - {service: web, started: 6}
