duration: 135s
cluster: {managers: 1, workers: 3}
services:
  api: {image: "api:1", deploy: {replicas: 4}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w3]}}}
timeline:
  - {at: steady + 18s, partition: w3, for: 11s}
