# Rule:   A manager that is removed before its demotion is finished still leaves the Raft group.
# Source: SwarmKit manager/role_manager.go, evictRemovedNode
checks: all
cluster: {managers: 4, swarm: {election_tick: 30}}  # m4 returns before it starts an election
timeline:
  - {at: 1s, partition: m4, for: 7s}
  - {at: 6s, demote: m2}
  - {at: 6001ms, demote: m3}  # it stays a member, because the quorum needs it until m4 is back
  - {at: partition.end, when: {node: m4, reachability: reachable}, remove_node: m3, force: true}
  - {at: remove_node + 6s, demote: m4, name: last}  # this is refused if m3 still counts
  - {at: last + 1s, crash: [m3, m4]}
  - {at: crash + 1s, label: m1, labels: {quorum: kept}}
expect:
  - {leader: m1, from: 0s, nothing_happens: true}
