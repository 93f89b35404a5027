# Question: does a node come back if its engine was stopped during its promotion, and starts while no manager answers?
# Expect:   the SwarmKit limitation `node-start-not-retried`.
checks: invariants
cluster: {managers: 3, workers: 1, network: {latency: 100ms}}
timeline:
  - {at: 10s, promote: w1}
  - {at: 12s, stop_engine: w1, for: 30s}
  - {at: 30s, partition: w1, for: 60s}
