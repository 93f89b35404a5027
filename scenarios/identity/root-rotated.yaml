# Question: the root certificate is rotated while a third of the nodes are off. When does the rotation finish?
# Expect:   all others renew their certificates within seconds, and everybody goes on working with both roots. It ends, with new
#           join tokens, when the last node is back; until then the old tokens are good.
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
