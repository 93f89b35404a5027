cluster: {managers: 2, workers: 0}
services:
  probe: {image: "probe:1"}
  extra2: {image: "extra2:1", deploy: {restart_policy: {max_attempts: 1}, mode: global}}
timeline:
  - {at: 7s, kill: extra2.m2}
  - {at: 50s, crash: m2, for: 40s}
  - {at: 600s, create: probe}
seed: 76144
checks: invariants
