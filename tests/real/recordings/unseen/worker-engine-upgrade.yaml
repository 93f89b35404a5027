duration: 65s
cluster: {managers: 3, workers: 1}
services:
  api: {image: "api:1", deploy: {replicas: 4}}
  queue: {image: "queue:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 6s, stop_engine: w1, for: 8s}
