duration: 145s
cluster: {managers: 5, workers: 1}
services:
  web: {image: "web:1", deploy: {replicas: 6}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, partition: [m1, m4, m5], for: 30s}
