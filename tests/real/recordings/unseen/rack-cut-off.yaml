duration: 140s
cluster: {managers: 1, workers: 4}
services:
  api: {image: "api:1", deploy: {replicas: 5}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 6s, partition: [w1, w2], for: 25s}
