duration: 60s
cluster: {managers: 1, workers: 2}
services:
  api: {image: "api:1", deploy: {replicas: 3}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 8s, partition: w1, for: 4s}
