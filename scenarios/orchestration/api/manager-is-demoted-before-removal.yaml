# Rule:   A member of the Raft group cannot be removed, even by force, until it has been demoted.
# Source: SwarmKit manager/controlapi/node.go, RemoveNode
checks: all
cluster: {managers: 2}
timeline:
  - {at: 1s, remove_node: m2, refused: must be demoted to worker before removal}
  - {at: 2s, remove_node: m2, force: true, refused: must be demoted to worker before removal}
  - {at: 3s, demote: m2}
  - {at: 4s, when: {node: m2, role: worker}, remove_node: m2, force: true}
expect:
  - {leader: m1, nothing_happens: true}
