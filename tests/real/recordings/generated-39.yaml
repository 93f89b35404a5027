duration: 148s
cluster: {managers: 3, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 5}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, demote: m1}
  - {at: steady + 8s, stop_engine: [m1, m3], for: 30s}
