# Question: the root certificate is rotated while a third of the nodes are off. When does the rotation finish?
# Expect:   when the last node is back. The other nodes renew their certificates within seconds, and the swarm keeps
#           working with both roots. The old join tokens stay valid until the rotation finishes and replaces them.
# Source:   SwarmKit ca/reconciler.go.
cluster: {managers: 3, workers: 6}
services:
  web: {image: nginx:1.27, deploy: {replicas: 6}}
timeline:
  - {at: 10s, crash: w4..w6, for: 5m}
  - {at: 60s, join_token: worker, name: old}
  - {at: 70s, rotate_ca: default}
  - {at: 4m, join: during, token: old, name: while-it-lasts}
  - {at: 7m, join: late, token: old, refused: remote CA does not match fingerprint, name: afterwards}
  - {at: 8m, join: late, name: with-the-new-one}
expect:
  - {service: web, running: 6, from: 60s}
  - {node: nodes, state: ready}
