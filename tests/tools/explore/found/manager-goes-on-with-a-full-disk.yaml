# `explore` found `manager-goes-on-with-a-full-disk` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, raft: {pre_vote: true, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, spare: [m4, m5]}}
timeline:
  - {at: 30s, reorder: leader, for: 10s, share: "30%", by: 9370ms}
  - {at: 30s, disk: "node of event", is: full, for: 1s, when: {event: VoteGranted}}
  - {at: 50s, stop_engine: leader, for: 100ms}
seed: 154
checks: invariants
