duration: 123s
cluster: {managers: 3, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 5}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, join: new, as: manager}
  - {at: steady + 13s, stop_engine: [m3]}
