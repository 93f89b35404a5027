# Question: can a manager that lost its log come back as the same Raft member?
# Expect:   yes, under a leader elected since: that one has no record of what the member once had, finds its log empty, and
#           sends it all. Then it is as good as the others: with m2 gone for good, the two of them go on.
# Source:   etcd raft.go `becomeLeader` (reset), `maybeSendAppend`; SwarmKit manager/state/raft/raft.go `Join`.
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: m3, for: 80s, name: away}
  - {at: away + 1s, wipe: m3, what: raft}
  - {at: away + 2s, crash: m1, for: 5s, how: process, name: restart}   # the old leader forgets, too; an election follows
  - {at: away.end + 30s, crash: m2, name: for-good}
  - {at: for-good + 60s, scale: web, replicas: 6}
expect:
  - {leader: any, within: 60s, after: restart.end}
  - {leader: [m1, m3], within: 45s, after: for-good}
  - {service: web, running: 6, within: 5s, after: scale}
