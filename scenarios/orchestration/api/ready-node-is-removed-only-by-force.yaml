# Rule:   A node that is down can be removed, but a ready one only by force.
# Source: SwarmKit manager/controlapi/node.go, RemoveNode
checks: all
cluster: {managers: 1, workers: 2}
timeline:
  - {at: 1s, remove_node: w1, refused: is not down and can't be removed}
  - {at: 2s, remove_node: w1, force: true}
  - {at: 3s, api: DELETE /nodes/w1, refused: node w1 not found}
  - {at: 4s, crash: w2}
  - {at: 5s, when: {node: w2, state: down}, remove_node: w2, name: down}
  - {at: down + 1s, api: DELETE /nodes/w2, refused: node w2 not found}
