# Question: what if a snapshot arrives while a follower writes entries that it is about to apply?
# Expect:   the follower installs the snapshot instead, and does not create its own snapshot from the discarded log.
cluster: {managers: 3, only: raft, raft: {transport: datagrams, batch: false, fsync: 20ms..200ms}, swarm: {snapshot_interval: 2, log_entries_for_slow_followers: 0}}
timeline:
  - {at: 500ms, propose: leader, entries: 6}
  - {at: 830ms, crash: leader, for: "2.6s"}
  - {at: 2s, read: leader, when: {event: BecameLeader}}
seed: 21520
checks: invariants
