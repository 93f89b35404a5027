duration: 110s
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 2}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w2]}}}
timeline:
  - {at: steady + 5s, partition: w2, for: 9s}
