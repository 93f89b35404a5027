# Rule:   With an external CA, a joining node gets no certificate until that CA answers, and the leader keeps asking.
# Source: SwarmKit ca/server.go, signNodeCert and Run
checks: all
cluster: {managers: 1}
timeline:
  - {at: 1s, update_swarm: default, external_ca: "https://ca.example"}
  - {at: 2s, ca: m1, is: unreachable, for: 25s}
  - {at: 3s, join: w1, refused: will continue in the background}
expect:
  - {node: w1, state: ready, within: 45s, after: ca.end}
