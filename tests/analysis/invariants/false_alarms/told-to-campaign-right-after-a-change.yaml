cluster: {managers: 5, only: raft, network: {latency: 50ms}, raft: {tick: clock, election: 1s..2s, heartbeat: 200ms, spare: [m4, m5]}}
timeline:
  - {at: 32s, delay: m4, for: "1.2s", by: 875ms}
  - {at: 32116ms, change_members: leader, add: m4}
  - {at: 32224ms, campaign: "node of event", when: {event: EntriesApplied}}
  - {at: 34445ms, campaign: "node of event", when: {event: EntriesAppended}}
seed: 80506
checks: invariants
