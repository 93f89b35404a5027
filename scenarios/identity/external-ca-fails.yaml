# Question: an external CA signs a swarm's certificates. What if it is slow, sends an endless response, or is down?
# Expect:   existing nodes have certificates, so the swarm keeps working. Joining hosts queue up if the CA is slow, and wait
#           if it issues nothing. The client gives up after 20 s, but the host joins automatically once it gets a certificate.
# Source:   SwarmKit ca/external.go, ca/server.go.
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 4}}
timeline:
  - {at: 10s, update_swarm: default, external_ca: "https://ca.example"}
  - {at: 20s, ca: managers, is: slow, by: 3s, for: 40s, name: late}
  - {at: 21s, join: a1}
  - {at: 22s, join: a2}
  - {at: 23s, join: a3, name: third}
  - {at: 2m, ca: managers, is: endless, for: 60s, name: nonsense}
  - {at: 2m, join: b1, refused: The attempt to join the swarm will continue in the background, name: in-vain}
  - {at: 5m, ca: managers, is: unreachable, for: 60s, name: dead}
  - {at: 5m, join: c1, refused: The attempt to join the swarm will continue in the background, name: in-vain-again}
expect:
  - {node: a3, state: ready, within: 6s..8s, after: third}
  - {node: b1, state: ready, within: 45s, after: nonsense.end}
  - {node: c1, state: ready, within: 45s, after: dead.end}
  - {node: [m1, m2, m3, w1, w2], state: ready, from: 0s}
  - {service: web, running: 4, from: 10s}
