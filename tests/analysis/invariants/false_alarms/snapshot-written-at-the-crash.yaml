cluster: {managers: 3, only: raft, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms}, swarm: {snapshot_interval: 2, log_entries_for_slow_followers: 0}}
timeline:
  - {at: 29414ms, partition: m1, for: 7s}
  - {at: 33s, crash: m1, for: 700ms, how: engine, when: {event: EntriesApplied}}
seed: 91038
checks: invariants
