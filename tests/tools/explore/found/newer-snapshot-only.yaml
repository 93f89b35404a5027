# `explore` found `newer-snapshot-only` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 4, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, check_quorum: false, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true}, swarm: {snapshot_interval: 2, log_entries_for_slow_followers: 0}}
without: [newer-snapshot-only]
timeline:
  - {at: 25s, duplicate: m4, for: 60000ms, share: "22%", by: 1002ms}
  - {at: 29s, partition: m4, for: "1.1s"}
  - {at: 29521ms, change_members: leader, add: [m1, m4], drop: leader}
  - {at: 29621ms, campaign: m2}
seed: 194
checks: invariants
