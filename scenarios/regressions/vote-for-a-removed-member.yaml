# Question: does a vote survive a restart when the member that got it was removed meanwhile?
# Expect:   yes, and the check "raft safety" recognizes that.
cluster: {managers: 3, only: raft, network: {latency: 5ms}, swarm: {snapshot_interval: 1, log_entries_for_slow_followers: 0}}
timeline:
  - {at: 1s, partition: m1, for: 30s}
  - {at: 1s, campaign: m3}
  - {at: 40s, change_members: leader, drop: m3}
  - {at: 42s, crash: m2, how: process, for: 1s}
