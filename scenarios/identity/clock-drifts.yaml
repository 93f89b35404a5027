# Question: the leader's clock gains ten minutes a day and is never corrected. How long until something breaks?
# Expect:   six days. Certificates are backdated by an hour, so the clock may be up to an hour ahead. After that, no
#           host can join until the clock is corrected. Existing nodes are not affected.
# Source:   SwarmKit ca/certificates.go (CertBackdate).
duration: 10d
cluster: {managers: 3, workers: 2}
services:
  web: {image: nginx:1.27, deploy: {replicas: 4}}
timeline:
  - {at: 10s, clock: m1, ahead: 10m, per: 1d, for: 9d, name: drift}
  - {at: 5d, join: w3, name: in-time}
  - {at: 7d, join: w4, refused: "x509: certificate has expired or is not yet valid", name: too-late}
  - {at: drift.end + 1m, join: w4, name: set-again}
expect:
  - {node: nodes, state: ready}
  - {node: w3, state: ready, within: 1s, after: in-time}
  - {node: w4, state: ready, within: 1s, after: set-again}
  - {service: web, running: 4, from: 10s}
