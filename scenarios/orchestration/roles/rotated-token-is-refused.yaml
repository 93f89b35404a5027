# Rule:   Rotating a role's join token invalidates its old token, but not the token of the other role.
# Source: SwarmKit manager/controlapi/cluster.go, UpdateCluster; ca/server.go, IssueNodeCertificate
checks: all
cluster: {managers: 1}
timeline:
  - {at: 1s, join_token: worker, name: old-worker}
  - {at: 1s, join_token: manager, name: old-manager}
  - {at: 2s, join_token: worker, rotate: true, name: new-worker}
  - {at: 3s, join: w2, token: old-worker, refused: A valid join token is necessary}
  - {at: 3s, join: m2, as: manager, token: old-manager}
  - {at: 6s, join_token: manager, rotate: true}
  - {at: 7s, join: m3, as: manager, token: old-manager, refused: A valid join token is necessary}
  - {at: 7s, join: w1, token: new-worker}
expect:
  - {node: m2, role: manager}
  - {node: w1, role: worker}
