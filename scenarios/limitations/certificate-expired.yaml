# Question: does a node come back after it was off for longer than its certificate lasts?
# Expect:   the SwarmKit limitation `certificate-expired`.
checks: invariants
cluster: {managers: 1, workers: 1, swarm: {cert_expiry: 1h}}
timeline:
  - {at: 10s, crash: w1, for: 2h}
