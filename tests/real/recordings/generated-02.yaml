duration: 130s
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 3}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, stop_engine: [m1], for: 15s}
