duration: 131s
cluster: {managers: 5, workers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 6}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, join: new, as: manager}
  - {at: steady + 6s, stop_engine: [m1, m2, m3, m4, m5, w1], for: 15s}
