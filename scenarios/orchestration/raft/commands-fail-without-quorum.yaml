# Rule:   Without a quorum, a waiting write fails when its leader steps down, and later commands are refused.
# Source: SwarmKit manager/state/raft/raft.go, Run and LeaderConn
checks: all
pins: [grace]
cluster: {managers: 2}
timeline:
  - {at: 1s, crash: m2, for: 36s}
  - {at: 5s, label: m1, labels: {zone: a}, refused: lost leader}
  - {at: 35s, label: m1, labels: {zone: b}, refused: does not have a leader, name: second}
  - {at: crash.end, when: {leader: any}, wait: 1s, label: m2, labels: {zone: c}, retry: 2m, name: third}
expect:
  - {node: m1, labels: {zone: a}}  # the first write was already in the log, so it commits although it failed
  - {node: m2, labels: {zone: c}}
