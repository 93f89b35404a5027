# Question: what is left of a record that was being written when the power failed?
# Expect:   half of it. The manager finds it by its checksum when it starts, cuts it off, and gets that entry from the leader
#           again: nobody had been told that it was on the disk, so nobody counted on it.
# Source:   etcd server/storage/wal/repair.go; SwarmKit manager/state/raft/storage/walwrap.go `ReadRepairWAL`.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, disk: m2, is: stalled, for: 10s}             # a write that takes so long can be caught under way
  - {at: disk + 1s, scale: web, replicas: 6, via: m1}
  - {at: disk + 2s, crash: m2, torn: true, for: 5s, name: power-cut}
  - {at: power-cut.end + 40s, crash: m1, name: then-the-leader, for: 20s}     # what m2 got again counts: it can lead
expect:
  - {service: web, restored_within: 20s, until: then-the-leader}
  - {leader: [m2, m3], within: 45s, after: then-the-leader}
