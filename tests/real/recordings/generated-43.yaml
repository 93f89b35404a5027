duration: 148s
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 3}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, join: new, as: manager}
  - {at: steady + 8s, stop_engine: [m1, w1, w2], for: 30s}
