# Question: is a log intact when a snapshot and the entries after it are written together?
# Expect:   yes. The trace records the snapshot first, so the check *raft safety* finds no gap.
cluster: {managers: 5, only: raft, raft: {transport: datagrams, pre_vote: true, tick: clock, election: 1s..2s, heartbeat: 200ms, batch: false, spare: [m4, m5]}, swarm: {snapshot_interval: 2, log_entries_for_slow_followers: 0}}
timeline:
  - {at: 30463ms, partition: leader, for: 2s, direction: in}
  - {at: 30s, propose: [m3, m5], entries: 4, when: {event: EntriesApplied}}
  - {at: 30s, propose: "node of event", entries: 3, when: {event: EntriesAppended}}
seed: 3522
checks: invariants
