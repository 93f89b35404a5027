duration: 80s
cluster: {managers: 3, workers: 1}
services:
  api: {image: "api:1", deploy: {replicas: 4}}
timeline:
  - {at: steady + 4s, promote: w1}
  - {at: steady + 16s, demote: m1}
  - {at: steady + 30s, drain: m1}
