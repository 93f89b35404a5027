# Question: what if a snapshot with a joint configuration arrives while a follower writes that very change?
# Expect:   it enters the joint configuration once.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, batch: false, fsync: 20ms..200ms}, swarm: {snapshot_interval: 2, log_entries_for_slow_followers: 0}}
timeline:
  - {at: 14s, crash: leader, for: 440ms}
  - {at: 20s, change_members: "node of event", drop: [m4, m5], when: {event: BecameLeader}}
  - {at: 23864ms, propose: m4, entries: 7}
seed: 26830
checks: invariants
