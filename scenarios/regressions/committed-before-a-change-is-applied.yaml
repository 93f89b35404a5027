# Question: which majority counts for an entry that is committed while a membership change waits for the disk?
# Expect:   a majority of the old members, because a change takes effect only when it is applied.
cluster: {managers: 4, only: raft, raft: {transport: datagrams, check_quorum: false, batch: false, fsync: 20ms..200ms, spare: [m4]}}
timeline:
  - {at: 50s, partition: m2, for: 15s}
  - {at: 50s, change_members: "node of event", add: m2, when: {event: EntriesApplied}}
  - {at: 60s, propose: "node of event", when: {event: EntriesApplied}}
  - {at: 60s, crash: m1, for: 10s}
  - {at: 60s, change_members: [m4, m2], add: leader, drop: m2, when: {event: BecameLeader}}
seed: 1758
checks: invariants
