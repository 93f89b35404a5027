cluster: {managers: 3, workers: 2}
services:
  probe: {image: "probe:1"}
  extra1: {image: "extra1:1", deploy: {restart_policy: {max_attempts: 1}, replicas: 3}}
timeline:
  - {at: 3s, partition: w2, for: 10s}
  - {at: 60s, scale: extra1, replicas: 1}
  - {at: 63s, scale: extra1, replicas: 7}
  - {at: 600s, create: probe}
seed: 72480
checks: invariants
