cluster: {managers: 4, only: raft, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, spare: [m4]}}
timeline:
  - {at: 2s, reorder: leader, for: 10s, share: "92%", by: 7883ms, when: {event: EntriesApplied}}
  - {at: 3s, partition: m1, for: 4s}
  - {at: 9s, change_members: leader, add: m4, drop: m1}
  - {at: 10s, change_members: leader, drop: leader}
seed: 6704
checks: invariants
