# Question: who leads when the leader dies, and what happens to its tasks?
# Expect:   a follower's election timeout (10 to 19 s) runs out; the dead node is UNKNOWN, then DOWN 27 to 33 s later.
# Source:   Raft section 5.2; SwarmKit manager/state/raft, manager/dispatcher; recorded on a real cluster.
cluster:
  managers: 3
  workers: 3
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 12}
    x-sim: {pull: 1s, start: 200ms}
timeline:
  - {at: steady + 5s, crash: leader, for: 90s}
expect:
  - {leader: none, from: crash, until: crash + 8s}           # too early to detect the crash
  - {leader: any, restored_within: 45s}                      # a split vote costs another round
  - {leader_changes: 1..2}
  - {node: crash.target, state: down, within: 35s..85s, after: crash}
  - {service: web, running: 10, from: crash, until: crash + 30s}   # other containers keep running without a leader
  - {service: web, restored_within: 89s}
