duration: 55s
cluster: {managers: 1, workers: 2}
services:
  db: {image: "db:1", deploy: {replicas: 1}, healthcheck: {test: [CMD, check], interval: 3s, retries: 2}, x-sim: {listen: 4s, stop: 3s}}
timeline:
  - {at: steady + 5s, update: db, image: "db:2"}
