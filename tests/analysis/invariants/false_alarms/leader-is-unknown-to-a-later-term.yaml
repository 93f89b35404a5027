cluster: {managers: 4, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, spare: [m4]}}
timeline:
  - {at: 10s, crash: m1, for: 99ms, when: {event: BecameCandidate}}
  - {at: 10s, disk: leader, is: stalled, for: 13s}
  - {at: 10s, change_members: "node of event", add: [m4, m2], drop: leader, when: {event: EntriesAppended}}
  - {at: 13824ms, propose: leader}
  - {at: 23s, crash: leader, for: "1.3s"}
  - {at: 20s, change_members: leader, drop: m2}
  - {at: 100s, propose: leader, name: probe}
seed: 51586
checks: invariants
