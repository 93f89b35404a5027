# Restarts that were decided before the job changed belong to its earlier run, and do not count for the new one.
cluster: {managers: 3, workers: 0, network: {latency: 100ms}}
services:
  batch: {image: "batch:1", x-sim: {run: 30s}, deploy: {mode: replicated-job, replicas: 6}}
timeline:
  - {at: 10s, kill: batch}
  - {at: 10200ms, scale: batch, replicas: 1}
checks: invariants
