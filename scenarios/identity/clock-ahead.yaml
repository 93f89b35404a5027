# Question: what is affected when the leader's clock is two hours ahead?
# Expect:   nobody, until a host joins: the leader dates its certificate an hour into the future, so it is no use yet. Another
#           leader helps. Nodes that joined before, and services, are not touched.
# Source:   SwarmKit ca/certificates.go (a certificate begins one hour before it is signed).
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 4}}
timeline:
  - {at: 10s, clock: m1, ahead: 2h}
  - {at: 60s, join: w3, refused: "x509: certificate has expired or is not yet valid", name: in-vain}
  - {at: 90s, demote: m1}
  - {at: 2m, join: w3, name: works}
expect:
  - {service: web, running: 4, from: 10s}
  - {node: w3, state: ready, within: 1s, after: works}
