# Question: what does one slow disk cost a group of three managers?
# Expect:   nothing on a follower, because the other two are a majority. On the leader, writes wait for the disk one at a time,
#           even though a majority of disks are fast, because SwarmKit saves an entry before sending it to the followers.
# Source:   SwarmKit manager/state/raft/raft.go `Run` (save before send); Raft section 5.3.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, disk: m2, is: slow, by: 500ms..1s, for: 20s, name: follower}
  - {at: follower + 5s, scale: web, replicas: 6, name: beside-it}
  - {at: follower.end + 10s, disk: leader, is: slow, by: 500ms..1s, for: 20s, name: leading}
  - {at: leading + 5s, scale: web, replicas: 8, name: through-it}
expect:
  - {service: web, running: 6, within: 3s, after: beside-it}
  - {service: web, running: 8, within: 2s..12s, after: through-it}     # sequential writes of 0.5 to 1 s each
  - {leader_changes: 0}
