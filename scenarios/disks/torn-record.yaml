# Question: what is left of a record that was being written when the power failed?
# Expect:   half of it. On startup the manager detects the bad checksum, discards the record, and gets the entry from the
#           leader again. This is safe because the manager had not acknowledged the entry, so no server relied on it.
# Source:   etcd server/storage/wal/repair.go; SwarmKit manager/state/raft/storage/walwrap.go `ReadRepairWAL`.
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}, x-sim: {pull: 1s, start: 200ms}}
timeline:
  - {at: steady + 5s, disk: m2, is: stalled, for: 10s}             # the stall lets the crash interrupt a write
  - {at: disk + 1s, scale: web, replicas: 6, via: m1}
  - {at: disk + 2s, crash: m2, torn: true, for: 5s, name: power-cut}
  - {at: power-cut.end + 40s, crash: m1, name: then-the-leader, for: 20s}     # m2 can lead with its repaired log
expect:
  - {service: web, restored_within: 20s, until: then-the-leader}
  - {leader: [m2, m3], within: 45s, after: then-the-leader}
