# Rule:   A demoted leader first transfers leadership to a reachable manager, so nobody waits for an election timeout.
# Source: SwarmKit manager/role_manager.go, removeMember; manager/state/raft/raft.go, TransferLeadership
checks: all
cluster: {managers: 4}
timeline:
  - {at: 1s, stop_engine: m2}
  - {at: 5s, demote: m1}
expect:
  - {leader: [m3, m4], within: 2s, after: demote}
  - {node: m1, role: worker, within: 60s, after: demote}
