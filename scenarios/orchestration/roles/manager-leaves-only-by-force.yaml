# Rule:   A worker may leave the swarm and join it again as a new node, but a manager leaves only by force.
# Source: moby daemon/cluster/swarm.go, Leave and Join
checks: all
cluster: {managers: 3, workers: 1}
timeline:
  - {at: 1s, join: w1, refused: already part of a swarm}
  - {at: 2s, leave: w1}
  - {at: 4s, remove_node: w1, force: true}
  - {at: 5s, join: w1, name: again}
  - {at: 6s, leave: m3, refused: participating as a manager}
  - {at: 7s, leave: m3, force: true, name: forced}
expect:
  - {node: w1, state: ready, within: 5s, after: again}
  - {node: m3, reachability: unreachable, within: 10s, after: forced}
