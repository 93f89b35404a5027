# `explore` found `up-to-date` with this scenario.
# Saved by swarmsim 0.5.0: scenario.
cluster: {managers: 5, only: raft, network: {latency: 50ms}, raft: {transport: datagrams, tick: clock, election: 1s..2s, heartbeat: 200ms, empty_probes: true, check_quorum: false, spare: [m4, m5]}, swarm: {snapshot_interval: 2, log_entries_for_slow_followers: 0}}
without: [up-to-date]
timeline:
  - {at: "5.3s", partition: m1, for: 540ms}
  - {at: "5.5s", campaign: m2}
  - {at: 6s, change_members: m2, add: m4}
  - {at: "6.1s", partition: m2, for: "1.3s"}
seed: 6
checks: invariants
