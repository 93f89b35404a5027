duration: 75s
cluster: {managers: 1, workers: 2}
services:
  api: {image: "api:1", deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}}
timeline:
  - {at: steady + 5s, crash: w2}
  - {at: steady + 30s, join: w3}
