# Question: what works when two of three managers are lost (github:moby/moby#25275, #41250)?
# Expect:   running containers keep running, but nothing can be changed, and a worker that dies meanwhile goes
#           unnoticed. Once one manager is back, a leader is elected and replaces the missing tasks.
# Source:   Raft section 5; SwarmKit manager/state/raft.
cluster: {managers: 3, workers: 3, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 6}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: [m1, m2], for: 90s, name: outage}
  - {at: outage + 25s, scale: web, replicas: 9, via: m3, refused: leader}
  - {at: outage + 50s, crash: w1, name: worker}
expect:
  - {service: web, running: 6, from: outage, until: worker}
  - {service: web, running: 4, from: worker, until: outage.end}
  - {leader: none, from: outage, until: outage.end}
  - {service: web, running: 6, within: 120s, after: outage.end}
