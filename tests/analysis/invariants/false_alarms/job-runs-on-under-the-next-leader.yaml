cluster: {managers: 5, workers: 0}
services:
  probe: {image: "probe:1"}
  extra2: {image: "extra2:1", deploy: {mode: replicated-job}, x-sim: {run: 1s..10s}}
timeline:
  - {at: 7s, crash: [m2, m3, m4, m5], for: 20s}
  - {at: 80s, create: extra2}
  - {at: 91s, crash: leader, for: 2s}
  - {at: 600s, create: probe}
seed: 10507
checks: invariants
