duration: 85s
cluster: {managers: 1, workers: 3}
services:
  api: {image: "api:1", deploy: {replicas: 4}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w2]}}}
timeline:
  - {at: steady + 7s, crash: w2, for: 25s}
