# Rule:   A manager cannot be demoted if it is the last one, or if the reachable managers that remain are no majority.
# Source: SwarmKit manager/controlapi/node.go, UpdateNode; manager/state/raft/raft.go, CanRemoveMember
checks: all
cluster: {managers: 3}
timeline:
  - {at: 1s, stop_engine: m3}
  - {at: 10s, demote: m2, refused: this would result in a loss of quorum}
  - {at: 11s, demote: m3}
  - {at: 12s, demote: m2, name: safe}
  - {at: 13s, when: {node: [m2, m3], role: worker}, demote: m1, refused: attempting to demote the last manager}
expect:
  - {leader: m1, from: 0s, nothing_happens: true}
