# Question: does a worker learn of its promotion if the response to its registration was delayed too?
# Expect:   yes. Messages that were held up by the partition arrive in the order in which they were sent.
cluster: {managers: 1, workers: 1}
services:
  probe: {image: "probe:1"}
timeline:
  - {at: 22s, crash: w1, for: 2s}
  - {at: 24002ms, partition: w1, for: 1900ms}   # after w1's request has arrived, but before the response
  - {at: 25s, promote: w1}
  - {at: 100s, create: probe}
seed: 61861
checks: invariants
