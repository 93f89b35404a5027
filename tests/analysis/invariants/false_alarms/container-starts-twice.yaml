cluster: {managers: 2, workers: 0}
services:
  db: {image: "img1:1", deploy: {replicas: 2}, ports: ["8081:80"]}
  probe: {image: "probe:1"}
timeline:
  - {at: 500ms, stop_engine: leader, for: 67ms}
  - {at: 17s, stop_engine: m2, for: 400ms}
  - {at: 400s, create: probe}
seed: 44487
checks: invariants
