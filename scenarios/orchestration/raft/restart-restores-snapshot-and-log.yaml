# Rule:   A manager that restarts rebuilds its store from its latest snapshot and the entries after it.
# Source: SwarmKit manager/state/raft/storage.go, loadAndStart
checks: all
cluster: {managers: 1, swarm: {snapshot_interval: 2, log_entries_for_slow_followers: 0}, engine_start: 1s}
timeline:
  - {at: 1s, label: m1, labels: {zone: a}}
  - {at: 2s, label: m1, labels: {rack: b}}
  - {at: 3s, update_swarm: default, snapshot_interval: 1000}
  - {at: 4s, label: m1, labels: {disk: ssd}}
  - {at: 5s, crash: m1, for: 1s}
  - {at: 15s, label: m1, labels: {os: linux}}
expect:
  - {leader: m1, within: 3s, after: crash.end}  # the only manager does not wait for an election timeout
  - {node: m1, labels: {zone: a, rack: b, disk: ssd, os: linux}}
