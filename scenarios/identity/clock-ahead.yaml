# Question: what is affected when the leader's clock is two hours ahead?
# Expect:   only hosts that try to join: the leader issues them a certificate that is not valid for another hour.
#           Changing the leader fixes this. Existing nodes and services are not affected.
# Source:   SwarmKit ca/certificates.go (a certificate is valid from one hour before it is signed).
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
