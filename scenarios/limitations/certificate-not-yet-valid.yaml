# Question: can nodes use certificates from a leader whose clock is two hours ahead?
# Expect:   the SwarmKit limitation `certificate-not-yet-valid`.
checks: invariants
cluster: {managers: 1, workers: 1}
timeline:
  - {at: 10s, clock: m1, ahead: 2h, for: 60s}
  - {at: 20s, rotate_ca: default}
  - {at: 80s, crash: w1, for: 5s}
