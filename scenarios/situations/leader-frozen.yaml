# Question: what does a leader do after being frozen for a minute, like a paused virtual machine?
# Expect:   the others elect a new leader after their election timeout. The old one acts as leader until their messages arrive.
# Source:   Raft section 5.2; SwarmKit manager/state/raft.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}}
timeline:
  - {at: steady + 5s, freeze: leader, for: 1m}
  - {at: freeze + 30s, scale: web, replicas: 6}
expect:
  - {leader: [m2, m3], within: 30s, after: freeze}
  - {leader_changes: 1}
  - {service: web, running: 6.., within: 10s, after: scale}
