# Question: what does a manager do when it cannot write its log?
# Expect:   its Raft loop ends with the disk's error, and the manager with it; the agent runs on. It is started again 16 s later, to
#           end at the first thing that it must write. The others elect a leader; once there is room, it is a follower.
# Source:   SwarmKit manager/state/raft/raft.go `Run` ("failed to save entries to storage"), manager/manager.go `Run`.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, disk: m1, is: full, for: 40s}
  - {at: disk + 1s, kill: web.1, name: last-straw}                     # its failure is to be written down
expect:
  - {leader: none, from: last-straw + 1s, until: last-straw + 8s}
  - {leader: [m2, m3], within: 45s, after: last-straw}
