cluster: {managers: 3, workers: 3, network: {latency: 100ms}}
services:
  web: {image: "img0:1", deploy: {mode: replicated-job, replicas: 2}, x-sim: {run: 5s}}
  probe: {image: "probe:1"}
timeline:
  - {at: 27s, partition: m1, for: 81s}
  - {at: 120s, scale: web, replicas: 8}
  - {at: 373617ms, create: probe}
seed: 14747
checks: invariants
