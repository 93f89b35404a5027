duration: 135s
cluster: {managers: 3, workers: 1}
services:
  api: {image: "api:1", deploy: {replicas: 4}}
timeline:
  - {at: steady + 9s, partition: m2, for: 20s}
