# Rule:   A manager that needs entries which the leader has discarded gets a snapshot, and can lead with that state.
# Source: Raft paper, section 7; etcd raft.go, maybeSendSnapshot; SwarmKit manager/state/raft/raft.go, Run
checks: all
cluster: {managers: 3, raft: {check_quorum: false}}
timeline:
  - {at: 500ms, update_swarm: default, snapshot_interval: 2, log_entries_for_slow_followers: 0}
  - {at: 1s, crash: m3, how: process, for: 2s}
  - {at: 2s, label: [m2, m1], labels: {zone: a}}
  - {when: {event: SnapshotInstalled, node: m3}, wait: 5s, crash: m1, name: failover}
  - {at: failover, freeze: m2, for: 20s}  # so m3 is the first to ask for votes
  - {at: freeze.end + 5s, label: m2, labels: {disk: ssd}, via: m3, retry: 1m, name: second}
expect:
  - {node: m3, caught_up: true, at: failover}
  - {leader: m3, at: second}
  - {node: m2, labels: {zone: a, disk: ssd}}
