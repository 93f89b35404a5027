cluster: {managers: 3, workers: 3, network: {latency: 100ms}}
services:
  web: {image: "img0:1"}
  db: {image: "img1:1"}
timeline:
  - {at: 23824ms, partition: leader, for: "2.2s"}
  - {at: 25s, scale: web, replicas: 8}
  - {at: 26155ms, partition: leader, for: 9s}
  - {at: 30s, scale: db, replicas: 0}
  - {at: 28s, scale: web, replicas: 3}
seed: 89509
checks: invariants
