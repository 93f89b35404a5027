duration: 150s
cluster: {managers: 3, workers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 3}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, crash: [m1, m2, m3, w1], for: 20s}
