# Rule:   A node joins in the role of its token and with the availability that it asks for, and only with a valid token.
# Source: SwarmKit ca/server.go, IssueNodeCertificate; ca/config.go, DownloadRootCA
checks: all
cluster: {managers: 1}
timeline:
  - {at: 1s, join: w1, availability: drain}
  - {at: 2s, join: m2, as: manager}
  - {at: 3s, join: typo, token: SWMTKN-1-short, refused: invalid join token}
  - at: 3s
    join: foreign
    token: SWMTKN-1-00000000000000000000000000000000000000000000000000-0000000000000000000000000
    refused: remote CA does not match fingerprint
expect:
  - {node: w1, role: worker}
  - {node: w1, availability: drain}
  - {node: m2, role: manager}
  - {node: m2, reachability: reachable}
