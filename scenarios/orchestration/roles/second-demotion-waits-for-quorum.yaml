# Rule:   If two accepted demotions together would cost the quorum, the second waits until another manager is back.
# Source: SwarmKit manager/role_manager.go, removeMember
checks: all
cluster: {managers: 4}
timeline:
  - {at: 1s, stop_engine: m4, for: 25s}
  - {at: 10s, demote: m2}
  - {at: 10s, demote: m3}
  - {at: 24s, label: m1, labels: {quorum: kept}}
expect:
  - {leader: m1, from: 0s, until: stop_engine.end, nothing_happens: true}
  - {node: [m2, m3], role: worker, within: 2m, after: stop_engine.end}
