# Question: a join token has leaked. Does it help to rotate it?
# Expect:   nodes that have already joined stay. A new attempt to join with the old token is refused after ten seconds.
# Source:   SwarmKit ca/server.go, ca/certificates.go.
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 5s, join_token: worker, name: leaked}
  - {at: 10s, join: stranger-1, token: leaked, name: in-time}
  - {at: 20s, join_token: worker, rotate: true, name: rotated}
  - {at: 25s, join: stranger-2, token: leaked, refused: A valid join token is necessary to join this cluster, name: late}
  - {at: 40s, join: friend, token: rotated, name: friend-joins}
  - {at: 45s, remove_node: stranger-1, force: true}
expect:
  - {node: stranger-1, state: ready, from: in-time.end, until: remove_node}
  - {node: friend, state: ready, within: 1s, after: friend-joins}
