# Question: can a manager that lost its log come back as the same Raft member?
# Expect:   yes, if a new leader has been elected. That leader has no record of the member's old log, finds the log empty, and
#           sends all of it. The member then works normally: when m2 is lost permanently, the other two keep the swarm running.
# Source:   etcd raft.go `becomeLeader` (reset), `maybeSendAppend`; SwarmKit manager/state/raft/raft.go `Join`.
cluster: {managers: 3, workers: 2, nodes: {m1..m3: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, crash: m3, for: 80s, name: away}
  - {at: away + 1s, wipe: m3, what: raft}
  - {at: away + 2s, crash: m1, for: 5s, how: process, name: restart}   # m1 forgets m3's progress; an election follows
  - {at: away.end + 30s, crash: m2, name: for-good}
  - {at: for-good + 60s, scale: web, replicas: 6}
expect:
  - {leader: any, within: 60s, after: restart.end}
  - {leader: [m1, m3], within: 45s, after: for-good}
  - {service: web, running: 6, within: 5s, after: scale}
