# Question: does the leader learn that a task runs, if a partition has delayed an earlier report of that task?
# Expect:   the SwarmKit limitation `task-status-overwritten`. Slow disks make the dispatcher's batches longer.
checks: invariants
seed: 2
cluster: {managers: 3, workers: 9, raft: {fsync: 300ms}}
services:
  web: {image: "web:1", deploy: {mode: global}, x-sim: {pull: 4s, start: 1s}}
timeline:
  - {at: 10s, create: web}
  - {at: 14s, partition: m1, for: 6s}
