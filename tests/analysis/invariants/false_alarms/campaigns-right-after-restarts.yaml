cluster: {managers: 5, only: raft, raft: {transport: datagrams, check_quorum: false, batch: false, spare: [m4, m5]}}
timeline:
  - {at: 20s, change_members: leader, add: [m3, m2]}
  - {at: 21s, crash: leader, for: 12s}
  - {at: 30s, campaign: "node of event", when: {event: RaftRestarted}}
  - {at: 30s, crash: [m2, m3], for: 500ms}
  - {at: 32s, campaign: "node of event", when: {event: RaftRestarted}}
seed: 8652
checks: invariants
