duration: 65s
cluster: {managers: 1, workers: 3}
services:
  api: {image: "api:1", deploy: {replicas: 8}}
timeline:
  - {at: steady + 4s, crash: w1}
  - {at: steady + 10s, crash: w3}
