duration: 90s
cluster: {managers: 3, workers: 0}
services:
  web: {image: "web:1", deploy: {replicas: 3}}
timeline:
  - {at: steady + 5s, crash: m3}
  - {at: crash + 200ms, demote: m1}
