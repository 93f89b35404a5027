duration: 150s
cluster: {managers: 3, workers: 2}
services:
  api: {image: "api:1", deploy: {replicas: 5}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w2]}}}
timeline:
  - {at: steady + 7s, crash: [m1, m2, m3], for: 12s}
