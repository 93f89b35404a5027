# Rule:   A demoted manager leaves the Raft group and becomes a worker, and a promotion makes it a member again.
# Source: SwarmKit manager/role_manager.go, reconcileRole; node/node.go, superviseManager
checks: all
cluster: {managers: 2}
timeline:
  - {at: 1s, demote: m2}
  - {at: 2s, when: {node: m2, role: worker}, wait: 1s, drain: m1, via: m2, refused: not a swarm manager}
  - {at: drain + 1s, promote: m2}
  - {at: promote + 10s, label: m1, labels: {by: m2}, via: m2}
expect:
  - {node: m2, role: worker, reached_within: 40s, after: demote}
  - {node: m2, role: manager, within: 10s, after: promote}
  - {node: m2, reachability: reachable}
