cluster: {managers: 5, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, spare: [m4, m5]}}
timeline:
  - {at: 2s, delay: m1, for: 60000ms, peers: m5, by: 65ms}
  - {at: 3s, change_members: m1, add: [m4, m5]}
  - {at: 11388ms, loss: leader, for: 2s, direction: out, share: "77%"}
  - {at: 10s, change_members: "node of event", drop: leader, when: {event: EntriesAppended}}
  - {at: 12980ms, change_members: m1, drop: leader}
  - {at: 13483ms, loss: "node of event", for: 2s, direction: out, share: "100%", when: {event: EntriesApplied}}
  - {at: 14s, campaign: "node of event", when: {event: EntriesApplied}}
  - {at: 15s, crash: "node of event", for: 800ms, when: {event: BecameCandidate}}
seed: 41996
duration: 130s
checks: invariants
