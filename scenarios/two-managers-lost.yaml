# Question: what still works when two of three managers are lost, and what happens when they return?
# Expect:   there is no leader and nothing can be changed, but containers keep running. With a quorum, everything recovers.
# Source:   Raft section 5.4; SwarmKit manager/state/raft (CheckQuorum), raftproxy ("does not have a leader").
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
  - {at: steady + 5s, crash: [m1, m2], for: 90s}
  - {at: crash + 45s, scale: web, replicas: 9, via: m3, name: too-soon, refused: does not have a leader}
  - {at: crash + 50s, kill: web.1}              # there is no leader to replace it
  - {at: crash.end + 90s, scale: web, replicas: 9, name: later}
expect:
  - {leader: none, from: crash + 1s, until: crash.end}
  - {service: web, running: 6, from: crash, until: kill}
  - {service: web, running: 5, from: kill, until: crash.end}
  - {service: web, running: 9, within: 30s, after: later}
