cluster: {managers: 1, workers: 1}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", deploy: {restart_policy: {max_attempts: 1}, mode: global}}
timeline:
  - {at: 10s, partition: m1, for: 40s}
  - {at: 100s, promote: w1}
  - {at: 230s, partition: leader, for: 15s}
  - {at: 600s, create: probe}
seed: 75403
checks: invariants
