cluster: {managers: 1, workers: 1}
services:
  db: {image: "img1:1", deploy: {mode: replicated-job, replicas: 2}, x-sim: {run: 5s}}
  probe: {image: "probe:1"}
timeline:
  - {at: 500ms, partition: w1, for: 1s}
  - {at: 800ms, scale: db, replicas: 7}
  - {at: 1s, partition: leader, for: 1s}
  - {at: "1.9s", partition: m1, for: "9.2s"}
seed: 8000085
checks: invariants
