duration: 123s
cluster: {managers: 2, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 4}}
  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}
timeline:
  - {at: steady + 5s, demote: m2}
  - {at: steady + 8s, crash: [w1], for: 5s}
