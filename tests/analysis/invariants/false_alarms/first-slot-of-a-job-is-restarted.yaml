cluster: {managers: 1}
services:
  job: {image: "job:1", deploy: {mode: replicated-job}, x-sim: {run: 30s}}
  probe: {image: "probe:1"}
timeline:
  - {at: 10s, kill: job}
  - {at: 120s, create: probe}
checks: invariants
