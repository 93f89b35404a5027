# Question: can one of two managers go on after the other has left by force?
# Expect:   the SwarmKit limitation `no-quorum`.
checks: invariants
cluster: {managers: 2, workers: 0}
timeline:
  - {at: 10s, leave: m2, force: true}
